module hangar.example/hangar.git/client

go 1.26.0

require github.com/aws/aws-sdk-go-v2 v1.49.0

require github.com/aws/smithy-go v1.28.11 // indirect
