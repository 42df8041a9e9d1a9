"""Encryption by the server (SSE-S3) by boto3, against the server named in the environment."""

import hashlib
import io
import os
import urllib.request

import boto3
import botocore
from boto3.s3.transfer import TransferConfig
from botocore.config import Config

s3 = boto3.client("s3", endpoint_url=os.environ["AWS_ENDPOINT_URL"], config=Config(signature_version="s3v4", s3={"addressing_style": "path"}))
B, SMALL = os.environ["BUCKET"], os.environ["CONTENT"].encode()
SSE = {"ServerSideEncryption": "AES256"}
LARGE = SMALL * 500_000


def code(fn, **kwargs):
    """The status and error code that a call fails with."""
    try:
        fn(**kwargs)
    except botocore.exceptions.ClientError as e:
        return e.response["ResponseMetadata"]["HTTPStatusCode"], e.response["Error"]["Code"]
    return None


def check(got, want):
    assert got == want, f"got {got!r}, want {want!r}"


def etag(data):
    return f'"{hashlib.md5(data).hexdigest()}"'


# With the header and without it; the answers tell, and the ETag is the MD5.
for n, ask in enumerate([SSE, {}]):
    put = s3.put_object(Bucket=B, Key=f"small{n}", Body=SMALL, ContentType="text/secret", Metadata={"said": SMALL.decode()}, ChecksumAlgorithm="SHA256", **ask)
    check((put["ServerSideEncryption"], put["ETag"]), ("AES256", etag(SMALL)))
    got = s3.get_object(Bucket=B, Key=f"small{n}", ChecksumMode="ENABLED")
    check((got["Body"].read(), got["Metadata"]["said"], got["ContentType"]), (SMALL, SMALL.decode(), "text/secret"))
    check((got["ServerSideEncryption"], got["ChecksumSHA256"]), ("AES256", put["ChecksumSHA256"]))
    check(s3.head_object(Bucket=B, Key=f"small{n}")["ServerSideEncryption"], "AES256")
check({o["ETag"] for o in s3.list_objects_v2(Bucket=B, Prefix="small")["Contents"]}, {etag(SMALL)})
check(code(s3.get_object, Bucket=B, Key="small0", IfNoneMatch=etag(SMALL)), (304, "304"))
check(code(s3.put_object, Bucket=B, Key="small0", Body=b"", IfMatch=etag(b"other")), (412, "PreconditionFailed"))
s3.put_object(Bucket=B, Key="small0", Body=SMALL, IfMatch=etag(SMALL))

# In parts, and a copy that shares them.
s3.upload_fileobj(io.BytesIO(LARGE), B, "large", ExtraArgs=SSE, Config=TransferConfig(multipart_chunksize=5 << 20))
upload = s3.create_multipart_upload(Bucket=B, Key="parts", **SSE)
check(upload["ServerSideEncryption"], "AES256")
of = {"Bucket": B, "Key": "parts", "UploadId": upload["UploadId"]}
first = s3.upload_part_copy(**of, PartNumber=1, CopySource={"Bucket": B, "Key": "large"}, CopySourceRange="bytes=1-6000000")
last = s3.upload_part(**of, PartNumber=2, Body=SMALL)
check((first["ServerSideEncryption"], last["ServerSideEncryption"], last["ETag"]), ("AES256", "AES256", etag(SMALL)))
check([p["ETag"] for p in s3.list_parts(**of)["Parts"]], [first["CopyPartResult"]["ETag"], last["ETag"]])
parts = [{"PartNumber": 1, "ETag": first["CopyPartResult"]["ETag"]}, {"PartNumber": 2, "ETag": last["ETag"]}]
check(s3.complete_multipart_upload(**of, MultipartUpload={"Parts": parts})["ServerSideEncryption"], "AES256")
check(s3.get_object(Bucket=B, Key="parts")["Body"].read(), LARGE[1:6000001] + SMALL)
copy = s3.copy_object(Bucket=B, Key="copy", CopySource={"Bucket": B, "Key": "large"}, **SSE)
check((copy["ServerSideEncryption"], copy["CopyObjectResult"]["ETag"]), ("AES256", etag(LARGE)))
s3.delete_object(Bucket=B, Key="large")
check(s3.get_object(Bucket=B, Key="copy", Range="bytes=6000000-6000099")["Body"].read(), LARGE[6000000:6000100])

# A link, a form, and a bucket's default.
with urllib.request.urlopen(s3.generate_presigned_url("get_object", Params={"Bucket": B, "Key": "small1"})) as answer:
    check(answer.read(), SMALL)
rule = s3.get_bucket_encryption(Bucket=B)["ServerSideEncryptionConfiguration"]
check(rule["Rules"][0]["ApplyServerSideEncryptionByDefault"], {"SSEAlgorithm": "AES256"})
s3.put_bucket_encryption(Bucket=B, ServerSideEncryptionConfiguration=rule)
s3.delete_bucket_encryption(Bucket=B)
check(code(s3.put_object, Bucket=B, Key="kms", Body=SMALL, ServerSideEncryption="aws:kms"), None)

# Policies can demand the header.
deny = '{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::%s/*","Condition":{"StringNotEquals":{"s3:x-amz-server-side-encryption":"AES256"}}}]}'
s3.put_bucket_policy(Bucket=B, Policy=deny % B)
check(code(s3.put_object, Bucket=B, Key="policy", Body=SMALL), (403, "AccessDenied"))
s3.put_object(Bucket=B, Key="policy", Body=SMALL, **SSE)
s3.delete_bucket_policy(Bucket=B)
