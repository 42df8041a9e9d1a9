package httpapi

import (
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"sync"

	"github.com/gofiber/fiber/v2"
	"github.com/google/jsonschema-go/jsonschema"

	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

// The parameters that several operations have.
var (
	nodeParam    = openapi.Parameter{Name: "node", Required: true, Summary: "A node id or a unique prefix of it, * for all nodes that support the operation, or self for the process that serves the request."}
	idParam      = openapi.Parameter{Name: "id", Required: true, Summary: "The exact id."}
	prunedParam  = openapi.Parameter{Name: "pruned", Type: "boolean", Summary: "The key has left its apply file, which may create it again later; true only. An extension."}
	findByID     = openapi.Parameter{Name: "id", Summary: "The exact id."}
	findByName   = openapi.Parameter{Name: "search", Summary: "An id prefix or a full name. It must match exactly one entry."}
	findByAlias  = openapi.Parameter{Name: "globalAlias", Summary: "The exact global alias."}
	withSecret   = openapi.Parameter{Name: "showSecretKey", Type: "boolean", Summary: "Includes the secret in the response; true only."}
	atMbit       = openapi.Parameter{Name: "mbit", Type: "number", Summary: "An extension: the bandwidth at which a node receives data, in Mbit/s, for the time estimate. The default is 100."}
	inBucket     = openapi.Parameter{Name: "bucketId", Required: true, Summary: "The exact id of the bucket."}
	ofKey        = openapi.Parameter{Name: "key", Required: true, Summary: "The key of the object."}
	ofPrefix     = openapi.Parameter{Name: "prefix", Summary: "Only keys with this prefix."}
	afterKey     = openapi.Parameter{Name: "after", Summary: "Pagination cursor: the field next of the previous page."}
	afterVersion = openapi.Parameter{Name: "after", Summary: "Pagination cursor: the last version of the previous page."}
	ofMachine    = openapi.Parameter{Name: "machine", Summary: "Only this machine: its name, its zone, or a prefix of its id."}
	ofZone       = openapi.Parameter{Name: "zone", Summary: "Only this zone."}
	ofPlace      = openapi.Parameter{Name: "place", Summary: "Only this node: an id from the field places."}
	ofHash       = openapi.Parameter{Name: "hash", Required: true, Summary: "The hash of the block, in hex."}
	fromOffset   = openapi.Parameter{Name: "offset", Summary: "The id of the first entry to return, or a number of up to 7 digits: how many entries to skip."}
	toLimit      = openapi.Parameter{Name: "limit", Type: "integer", Summary: "The maximum number of entries to return."}
	onlyIDs      = openapi.Parameter{Name: "ids", Summary: "An extension: only these entries, in this order. Up to 100 exact ids, comma separated."}
	onlyLost     = openapi.Parameter{Name: "only", Summary: "reported: only the losses that block nodes know of, without checking every version. orphaned: the keys of objects that have blocks, but no metadata replica that is up."}
	ofDomain     = openapi.Parameter{Name: "domain", Required: true, Summary: "A host name."}
)

// The groups of operations.
const (
	tagCluster = "Cluster"
	tagLayout  = "Cluster layout"
	tagNode    = "Node"
	tagWorker  = "Worker"
	tagBlock   = "Block"
	tagKey     = "Access key"
	tagBucket  = "Bucket"
	tagAlias   = "Bucket alias"
	tagRights  = "Permission"
	tagToken   = "Admin API token"
	tagBackup  = "Backup"
	tagSpecial = "Special endpoints"
)

// operations is the API under /v2/.
func operations() []operation {
	return offerAccess(slices.Concat([]operation{
		read("GetClusterHealth", tagCluster, "The health of the cluster: reachable nodes and available partitions.", getClusterHealth),
		read("GetClusterStatus", tagCluster, "The nodes of the cluster and their roles.", getClusterStatus),
		read("GetClusterStatistics", tagCluster, "The usage and free space of the cluster.", getClusterStatistics),
		read("GetClusterHistory", tagCluster, "Requests, traffic and stored bytes over the last day, and the current rates. An extension.", getClusterHistory, ofZone, ofPlace),
		read("CheckZone", tagCluster, "Whether a zone is up, and whether it may stop without interrupting requests. An extension.", checkZone, ofZone),
		auditBody(write("SetZoneLimit", tagCluster, "Sets the bandwidth limit of background work for a zone, or removes it if the request has none. GetClusterStatus returns the limits. An extension.", setZoneLimit)),
		query("PlanCluster", tagCluster, "Estimates the capacity and fault tolerance of a planned cluster. An extension.", planCluster),
		write("InitCluster", tagCluster, "Creates the first layout, access key and bucket of a new cluster. Idempotent: existing resources are kept, and deleted ones are not recreated. An extension.", initCluster),
		unaudited(write("ConnectClusterNodes", tagCluster, "Reports whether each node is known. Nodes discover each other automatically.", connectClusterNodes)),
		write("InviteMachine", tagCluster, "Creates an invitation with which another machine joins the cluster. An extension.", inviteMachine),
		read("ListMachines", tagCluster, "The machines that have joined the cluster. An extension.", listMachines, ofMachine),
		auditBody(slow(write("UpdateDisks", tagCluster, "Adds, removes or replaces a disk of the server that answers, or sets its number of copies. An empty request returns the progress. An extension.", updateDisks))),
		auditBody(slow(write("RemoveMachine", tagCluster, "Permanently removes a machine from the cluster. Fails while its data is needed, unless it is declared lost. An extension.", removeMachine))),

		read("GetClusterLayout", tagLayout, "The current layout and the staged changes.", getClusterLayout),
		read("GetClusterLayoutHistory", tagLayout, "Recent versions of the layout.", getClusterLayoutHistory),
		auditBody(write("UpdateClusterLayout", tagLayout, "Stages changes of roles and parameters.", updateClusterLayout)),
		synced(query("PreviewClusterLayoutChanges", tagLayout, "Previews the staged changes.", previewClusterLayoutChanges, atMbit)),
		auditBody(write("ApplyClusterLayout", tagLayout, "Applies the staged changes. Fails if the version is not the next one.", applyClusterLayout)),
		write("RevertClusterLayout", tagLayout, "Drops the staged changes.", revertClusterLayout),
		auditBody(write("ClusterLayoutSkipDeadNodes", tagLayout, "Lets a change continue without nodes that are down.", clusterLayoutSkipDeadNodes)),
		auditBody(write("AbortClusterLayoutChange", tagLayout, "Aborts the running layout change. An extension.", abortClusterLayoutChange)),
		auditBody(slow(write("RecoverClusterLayout", tagLayout, "Gives up the nodes that are down after a quorum is lost, and rebuilds from the surviving replicas. An empty request only shows what survives. An extension.", recoverClusterLayout))),
		unaudited(slow(write("PlanRecovery", tagLayout, "Surveys disks, machines and the control state, and returns the next step of a recovery. An extension.", planRecovery))),
		auditBody(slow(write("ApplyRecovery", tagLayout, "Starts the rebuild of a plan. Fails if a new survey leads to another plan. An extension.", applyRecovery))),
		auditBody(slow(write("MergeControlState", tagLayout, "Lists the changes of keys, buckets and permissions that returned disks and machines have and the store lacks. To make them, send the `plan` of that preview, and for those that may widen access its `consent` too. Call it before MergeRecoverySources. An extension.", mergeControlState))),
		auditBody(slow(largeChecked(write("MergeRecoverySources", tagLayout, "Compares a page of the data of returned disks and machines with the store, and optionally merges it. To resolve conflicts in favor of the returned data, set `revive`, and send as `confirmed` their ids from the same page of a preview, counting only pages that have compared rows. An extension.", mergeRecoverySources)))),
		auditBody(slow(write("ReadFormerContent", tagLayout, "Returns a part of the content that a returned disk or machine has for a conflict of a merge. An extension.", readFormerContent))),

		read("GetNodeInfo", tagNode, "The software versions of nodes.", getNodeInfo, nodeParam),
		read("GetNodeStatistics", tagNode, "The statistics of nodes.", getNodeStatistics, nodeParam),
		slow(write("CreateMetadataSnapshot", tagNode, "Creates a metadata snapshot on nodes.", createMetadataSnapshot, nodeParam)),
		auditBody(write("LaunchRepairOperation", tagNode, "Starts a repair in the background.", launchRepairOperation, nodeParam)),

		query("ListWorkers", tagWorker, "The background workers of nodes.", listWorkers, nodeParam),
		query("GetWorkerInfo", tagWorker, "One background worker.", getWorkerInfo, nodeParam),
		query("GetWorkerVariable", tagWorker, "Settings of background work.", getWorkerVariable, nodeParam),
		auditBody(write("SetWorkerVariable", tagWorker, "Changes a setting of background work, durably.", setWorkerVariable, nodeParam)),

		slow(read("ListLostObjects", tagBlock, "Object versions with content that no replica can read. A page may be empty although others follow, and a version may appear on several pages.", listLostObjects, afterKey, onlyLost)),
		auditBody(slow(write("DeleteLostObject", tagBlock, "Permanently deletes a version, parts of an upload or a part of a version history, if every replica confirms that the content is lost. An extension.", deleteLostObject))),
		read("ListBlockErrors", tagBlock, "Blocks that failed to resync.", listBlockErrors, nodeParam),
		query("GetBlockInfo", tagBlock, "The objects and uploads that reference a block.", getBlockInfo, nodeParam),
		auditBody(write("RetryBlockResync", tagBlock, "Retries the resync of failed blocks now.", retryBlockResync, nodeParam)),
		auditBody(slow(write("PurgeBlocks", tagBlock, "Permanently deletes every object that references one of these lost blocks.", purgeBlocks, nodeParam))),

		newest(read("ListKeys", tagKey, "All access keys.", listKeys, fromOffset, toLimit)),
		newest(read("ListKeysInfo", tagKey, "All access keys, with their permissions.", listKeysInfo, fromOffset, toLimit, onlyIDs)),
		newest(read("GetKeyInfo", tagKey, "One access key.", getKeyInfo, findByID, findByName, withSecret)),
		auditBody(write("CreateKey", tagKey, "Creates an access key and returns its secret. Otherwise only RenewKey, and GetKeyInfo on request, return a secret.", createKey)),
		write("ImportKey", tagKey, "Imports an access key with a given id and secret.", importKey),
		slow(large(write("ImportUsers", tagKey, "Imports the policies, groups, users and service accounts of a MinIO. Changes an existing one only with agreed or overwrite. An extension.", importUsers))),
		auditBody(write("UpdateKey", tagKey, "Changes an access key.", updateKey, idParam)),
		write("RenewKey", tagKey, "Rotates the secret of an access key and returns the new one. The old secret stays valid for a grace period. An extension.", renewKey, idParam),
		write("EndOldSecret", tagKey, "Revokes the old secret of a rotated access key. An extension.", endOldSecret, idParam),
		write("DeleteKey", tagKey, "Deletes an access key and its permissions.", deleteKey, idParam, prunedParam),

		newest(read("ListBuckets", tagBucket, "All buckets.", listBuckets, fromOffset, toLimit)),
		slow(newest(read("ListBucketsInfo", tagBucket, "All buckets, with their usage and settings.", listBucketsInfo, fromOffset, toLimit, onlyIDs))),
		newest(read("GetBucketInfo", tagBucket, "One bucket.", getBucketInfo, findByID, findByAlias, findByName)),
		auditBody(write("CreateBucket", tagBucket, "Creates a bucket.", createBucket)),
		auditBody(write("UpdateBucket", tagBucket, "Changes settings of a bucket.", onBucket(idParam, updateBucket), idParam)),
		auditBody(slow(write("EmptyBucket", tagBucket, "Permanently deletes a page of object versions, except locked ones. Also needs the scopes ReadObjects and WriteObjects. An extension.", emptyBucket))),
		write("DeleteBucket", tagBucket, "Deletes a bucket, which must be empty, and its aliases.", onBucket(idParam, deleteBucket), idParam),
		auditBody(slow(write("CleanupIncompleteUploads", tagBucket, "Aborts old incomplete multipart uploads.", cleanupIncompleteUploads))),
		read("InspectObject", tagBucket, "The stored versions and blocks of an object.", inspectObject, inBucket, ofKey),
		read("ListObjectVersions", tagBucket, "The versions of an object, newest first.", listObjectVersions, inBucket, ofKey, afterVersion),
		read("ListDeletedObjects", tagBucket, "Objects that were deleted and can be restored. A page may be empty although others follow.", listDeletedObjects, inBucket, ofPrefix, afterKey),
		auditBody(write("RestoreObjects", tagBucket, "Restores deleted objects.", restoreObjects)),
		pointInTime(write("RewindBucket", tagBucket, "Restores a page of objects to their state at an earlier time, by adding versions and delete markers. An extension.", rewindBucket)),
		read("ListRewinds", tagBucket, "The recorded rewinds of a bucket, newest first. An extension.", listRewinds, inBucket),
		pointInTime(write("CloneBucket", tagBucket, "Copies a page of objects into a new bucket that shares their blocks. An extension.", cloneBucket)),

		auditBody(write("AddBucketAlias", tagAlias, "Adds a global alias to a bucket, or an alias that is local to one key.", addBucketAlias)),
		auditBody(write("RemoveBucketAlias", tagAlias, "Removes an alias from a bucket.", removeBucketAlias)),
		auditBody(write("AllowBucketKey", tagRights, "Grants a key the permissions that are set to true; the others are unchanged.", allowBucketKey)),
		auditBody(write("DenyBucketKey", tagRights, "Revokes the permissions that are set to true from a key; the others are unchanged.", denyBucketKey, withKeyPolicy)),

		newest(read("ListAdminTokens", tagToken, "All admin tokens, including the configured ones.", listAdminTokens)),
		newest(read("GetAdminTokenInfo", tagToken, "One admin token.", getAdminTokenInfo, findByID, findByName)),
		read("GetCurrentAdminTokenInfo", tagToken, "The token of the request.", getCurrentAdminTokenInfo),
		auditBody(write("CreateAdminToken", tagToken, "Creates an admin token. Its secret is returned only once.", createAdminToken)),
		auditBody(write("UpdateAdminToken", tagToken, "Changes an admin token.", updateAdminToken, idParam)),
		write("CreateConsoleLink", tagToken, "Creates a one-time sign-in link for the console, with full access, valid for an hour. An extension.", createConsoleLink),
		auditBody(write("SetConsoleHost", tagToken, "Records that a proxy serves the console and S3 on one host, so that gateways sandbox objects there. The console calls it when it finds that. An extension.", setConsoleHost)),
		write("DeleteAdminToken", tagToken, "Revokes an admin token.", deleteAdminToken, idParam),

		write("ExportControlRecords", tagBackup, "Exports the stored records of buckets, aliases, admin tokens, and keys with their secrets. hangar backup and hangar restore use this group of operations, which are extensions.", exportControlRecords, afterRecord),
		large(write("ImportControlRecords", tagBackup, "Imports exported records; existing records are kept, except keys with a secret that the exporting cluster has revoked.", importControlRecords)),
		unaudited(write("ExportRowHeads", tagBackup, "Lists a page of the rows in one table of a bucket.", exportRowHeads)),
		unaudited(large(write("ExportRows", tagBackup, "Reads rows.", exportRows))),
		large(write("ImportRows", tagBackup, "Writes rows, bypassing quotas and permissions. The data that they reference must exist.", importRows)),
		read("ExportBlock", tagBackup, "Reads a block.", exportBlock, ofHash),
		unaudited(large(write("ImportBlock", tagBackup, "Stores a block for an object whose row will follow within minutes.", importBlock, ownerParams...))),
		unaudited(large(write("ImportBlocks", tagBackup, "Stores the blocks of several small objects, whose rows will follow within minutes.", importBlocks))),
		unaudited(write("ReferenceBlocks", tagBackup, "Adds an object's reference to blocks, if all of them exist.", referenceBlocks)),
	}, sealOperations(), eventOperations(), auditOperations(), replicationOperations(), backupStatusOperations(), applyOperations(), accessOperations(), peopleOperations()))
}

// Methods returns the HTTP method of each operation, by name.
func Methods() map[string]string {
	all := map[string]string{}
	for _, o := range operations() {
		all[o.Name] = o.Method
	}
	return all
}

// JSONMethods is Methods without the operations that take or return raw bytes.
func JSONMethods() map[string]string {
	all, raw := Methods(), typeOf[openapi.Octets]()
	for _, o := range operations() {
		if o.In == raw || o.Out == raw {
			delete(all, o.Name)
		}
	}
	return all
}

// special are the operations outside of /v2/.
var special = []openapi.Operation{
	{Name: "Health", Method: http.MethodGet, Path: "/health", Tag: tagSpecial, Open: true, Failures: []int{http.StatusServiceUnavailable},
		Summary: "200 when every request can be served, else 503; the body is human-readable text."},
	{Name: "Metrics", Method: http.MethodGet, Path: "/metrics", Tag: tagSpecial,
		Summary: "Metrics in the format of Prometheus. Requires the metrics token, if one is configured, or a token with Metrics in its scope."},
	{Name: "CheckDomain", Method: http.MethodGet, Path: "/check", Tag: tagSpecial, Open: true, Failures: []int{http.StatusBadRequest},
		Parameters: []openapi.Parameter{ofDomain},
		Summary:    "200 when a bucket is served as a site under that name, else 400: for proxies that fetch certificates."},
}

// Document describes the API in the format of OpenAPI.
func Document() ([]byte, error) {
	all := append([]openapi.Operation{}, special...)
	for _, o := range operations() {
		all = append(all, o.Operation)
	}
	id := &jsonschema.Schema{Type: "string", Pattern: "^[0-9a-f]+$"}
	long := &jsonschema.Schema{Type: "string", Pattern: "^[0-9a-f]{64}$"}
	return openapi.API{
		Title: "Hangar Admin API", Version: "v2.5.0",
		Description: "Compatible with version 2 of Garage's Admin API; docs/reference/admin-api.md names the differences.",
		Operations:  all,
		Problem:     reflect.TypeFor[adminv2.ErrorBody](),
		Names:       map[reflect.Type]string{reflect.TypeFor[adminv2.PermissionBatch](): "PermissionChange"},
		Schemas: map[reflect.Type]*jsonschema.Schema{
			reflect.TypeFor[object.BucketID]():        id,
			reflect.TypeFor[object.NodeID]():          id,
			reflect.TypeFor[adminv2.BucketID]():       long,
			reflect.TypeFor[adminv2.NodeID]():         long,
			reflect.TypeFor[json.RawMessage]():        {Type: "object"},
			reflect.TypeFor[policy.Document]():        {Type: "object"},
			reflect.TypeFor[[]byte]():                 {Type: "string", ContentEncoding: "base64"},
			reflect.TypeFor[object.Hash]():            id,
			reflect.TypeFor[adminv2.ZoneRedundancy](): adminv2.ZoneRedundancySchema,
			reflect.TypeFor[adminv2.WorkerState]():    adminv2.WorkerStateSchema,
			reflect.TypeFor[allowance.Clock]():        adminv2.ClockSchema,
			reflect.TypeFor[adminv2.RepairType]():     adminv2.RepairTypeSchema,
			reflect.TypeFor[adminv2.SettingsUpdate](): adminv2.SettingsUpdateSchema,
		},
	}.Document()
}

// routes registers every operation. Anything else is an invalid request.
func (s *Server) routes() {
	describe := sync.OnceValues(Document) // takes longer than the rest of the start
	s.app.Get("/v2/openapi.json", func(c *fiber.Ctx) error {
		document, err := describe()
		if err != nil {
			return err
		}
		c.Set(fiber.HeaderContentType, fiber.MIMEApplicationJSON)
		return c.Send(document)
	})
	all := operations()
	s.routesOfVersion1(all)
	for _, o := range all {
		s.app.Add(o.Method, o.Path, s.handler(o))
		s.app.All(o.Path, s.handler(without(o.Name, invalid("this operation requires a different HTTP method"))))
	}
	s.app.All("/v2/*", s.handler(without("other", invalid("the Admin API has no such operation"))))
	s.app.Use(func(*fiber.Ctx) error { return invalid("there is nothing at this path; the Admin API is under /v2/") })
}

// without is an operation that always fails, whoever asks.
func without(name string, err error) operation {
	return operation{
		Operation: openapi.Operation{Name: name, Open: true}, timeout: requestTimeout,
		serve: func(call) (any, error) { return nil, err },
	}
}
