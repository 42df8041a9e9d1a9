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
	nodeParam    = openapi.Parameter{Name: "node", Required: true, Summary: "A node id or the beginning of only one, * for every node that can answer, self for the process that serves the request."}
	idParam      = openapi.Parameter{Name: "id", Required: true, Summary: "The exact id."}
	findByID     = openapi.Parameter{Name: "id", Summary: "The exact id."}
	findByName   = openapi.Parameter{Name: "search", Summary: "The beginning of an id or a whole name, which must fit only one."}
	findByAlias  = openapi.Parameter{Name: "globalAlias", Summary: "The exact global name."}
	withSecret   = openapi.Parameter{Name: "showSecretKey", Type: "boolean", Summary: "Whether to answer the secret too; true only."}
	atMbit       = openapi.Parameter{Name: "mbit", Type: "number", Summary: "An extension: Mbit/s at which a node takes copies, by which it is said how long they take. 100 if it is absent."}
	inBucket     = openapi.Parameter{Name: "bucketId", Required: true, Summary: "The exact id of the bucket."}
	ofKey        = openapi.Parameter{Name: "key", Required: true, Summary: "The key of the object."}
	ofPrefix     = openapi.Parameter{Name: "prefix", Summary: "What the keys begin with."}
	afterKey     = openapi.Parameter{Name: "after", Summary: "Where to go on: next of the page before."}
	afterVersion = openapi.Parameter{Name: "after", Summary: "Where to go on: the last version of the page before."}
	ofMachine    = openapi.Parameter{Name: "machine", Summary: "Only this one: its name, its zone, or the beginning of its id."}
	ofZone       = openapi.Parameter{Name: "zone", Summary: "Only what is in this zone."}
	ofPlace      = openapi.Parameter{Name: "place", Summary: "Only one node: id of one of the places."}
	ofHash       = openapi.Parameter{Name: "hash", Required: true, Summary: "The hash of the block, in hex."}
	fromOffset   = openapi.Parameter{Name: "offset", Summary: "The id of the first one to answer; a number of up to 7 digits: how many to leave out."}
	toLimit      = openapi.Parameter{Name: "limit", Type: "integer", Summary: "How many to answer at most."}
	onlyIDs      = openapi.Parameter{Name: "ids", Summary: "An extension: only these, in this order, by their exact ids with commas between them; 100 at most."}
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
		read("GetClusterHealth", tagCluster, "How many nodes and partitions are within reach.", getClusterHealth),
		read("GetClusterStatus", tagCluster, "The nodes of the cluster and their roles.", getClusterStatus),
		read("GetClusterStatistics", tagCluster, "What the cluster holds and how much room is left.", getClusterStatistics),
		read("GetClusterHistory", tagCluster, "What the cluster served and held in the last day, and serves now. An extension.", getClusterHistory, ofZone, ofPlace),
		auditBody(write("SetZoneLimit", tagCluster, "Limits what background work sends to and from a zone; without a limit in it, ends that. GetClusterStatus tells the limits. An extension.", setZoneLimit)),
		unaudited(write("PlanCluster", tagCluster, "What a cluster would hold and survive. It need not exist. An extension.", planCluster)),
		write("InitCluster", tagCluster, "Gives a new cluster its first layout, access key and bucket. May be repeated: what is there, or was deleted, stays so. An extension.", initCluster),
		unaudited(write("ConnectClusterNodes", tagCluster, "Says of each node whether it is known: nodes find each other by themselves.", connectClusterNodes)),
		write("InviteMachine", tagCluster, "Makes an invitation with which another machine joins the cluster. An extension.", inviteMachine),
		read("ListMachines", tagCluster, "The machines that hangar join has made one cluster, or has added to separate processes. An extension.", listMachines, ofMachine),
		auditBody(slow(write("UpdateDisks", tagCluster, "Adds, removes or replaces a disk of the server that answers, or sets its number of copies. An empty request returns the progress. An extension.", updateDisks))),
		auditBody(slow(write("RemoveMachine", tagCluster, "Locks a machine out of the cluster, for good. An error while its data is needed, unless it is lost. An extension.", removeMachine))),

		read("GetClusterLayout", tagLayout, "The layout in force and what is staged.", getClusterLayout),
		read("GetClusterLayoutHistory", tagLayout, "The last versions of the layout.", getClusterLayoutHistory),
		auditBody(write("UpdateClusterLayout", tagLayout, "Stages changes of roles and parameters.", updateClusterLayout)),
		unaudited(write("PreviewClusterLayoutChanges", tagLayout, "What applying the staged changes would do.", previewClusterLayoutChanges, atMbit)),
		auditBody(write("ApplyClusterLayout", tagLayout, "Applies the staged changes. An error when the version is not the next one.", applyClusterLayout)),
		write("RevertClusterLayout", tagLayout, "Drops the staged changes.", revertClusterLayout),
		auditBody(write("ClusterLayoutSkipDeadNodes", tagLayout, "Lets a change go on without nodes that are down.", clusterLayoutSkipDeadNodes)),
		auditBody(write("AbortClusterLayoutChange", tagLayout, "Takes the change under way back. An extension.", abortClusterLayoutChange)),

		read("GetNodeInfo", tagNode, "What programs nodes run.", getNodeInfo, nodeParam),
		read("GetNodeStatistics", tagNode, "How nodes are doing.", getNodeStatistics, nodeParam),
		slow(write("CreateMetadataSnapshot", tagNode, "Has nodes keep a copy of their metadata.", createMetadataSnapshot, nodeParam)),
		auditBody(write("LaunchRepairOperation", tagNode, "Begins a repair in the background.", launchRepairOperation, nodeParam)),

		unaudited(write("ListWorkers", tagWorker, "The background work of nodes.", listWorkers, nodeParam)),
		unaudited(write("GetWorkerInfo", tagWorker, "One piece of background work.", getWorkerInfo, nodeParam)),
		unaudited(write("GetWorkerVariable", tagWorker, "Settings of background work.", getWorkerVariable, nodeParam)),
		auditBody(write("SetWorkerVariable", tagWorker, "Changes a setting of background work, durably.", setWorkerVariable, nodeParam)),

		slow(read("ListLostObjects", tagBlock, "Object versions with a block that no replica can read. A page may be empty although others follow, and a version may appear on several pages.", listLostObjects, afterKey)),
		read("ListBlockErrors", tagBlock, "Blocks that could not be brought to where they belong.", listBlockErrors, nodeParam),
		unaudited(write("GetBlockInfo", tagBlock, "Who refers to a block.", getBlockInfo, nodeParam)),
		auditBody(write("RetryBlockResync", tagBlock, "Tries failed blocks again now.", retryBlockResync, nodeParam)),
		auditBody(slow(write("PurgeBlocks", tagBlock, "Gives blocks up for lost: deletes every object that needs one. There is no way back.", purgeBlocks, nodeParam))),

		newest(read("ListKeys", tagKey, "All access keys.", listKeys, fromOffset, toLimit)),
		newest(read("ListKeysInfo", tagKey, "All access keys, with their rights.", listKeysInfo, fromOffset, toLimit, onlyIDs)),
		newest(read("GetKeyInfo", tagKey, "One access key.", getKeyInfo, findByID, findByName, withSecret)),
		auditBody(write("CreateKey", tagKey, "Makes an access key. The only other answers with a secret are RenewKey's, and GetKeyInfo's that ask for it.", createKey)),
		write("ImportKey", tagKey, "Makes an access key with an id and a secret from elsewhere.", importKey),
		slow(large(write("ImportUsers", tagKey, "Creates the policies, groups, users and service accounts of a MinIO. Changes nothing that exists. An extension.", importUsers))),
		auditBody(write("UpdateKey", tagKey, "Changes an access key.", updateKey, idParam)),
		write("RenewKey", tagKey, "Gives an access key a new secret, and answers it. The old one stays valid for a time. An extension.", renewKey, idParam),
		write("EndOldSecret", tagKey, "Ends the secret that an access key had before it was renewed. An extension.", endOldSecret, idParam),
		write("DeleteKey", tagKey, "Deletes an access key and its rights.", deleteKey, idParam),

		newest(read("ListBuckets", tagBucket, "All buckets.", listBuckets, fromOffset, toLimit)),
		slow(newest(read("ListBucketsInfo", tagBucket, "All buckets, with what they hold and how they are set up.", listBucketsInfo, fromOffset, toLimit, onlyIDs))),
		newest(read("GetBucketInfo", tagBucket, "One bucket.", getBucketInfo, findByID, findByAlias, findByName)),
		auditBody(write("CreateBucket", tagBucket, "Makes a bucket.", createBucket)),
		auditBody(write("UpdateBucket", tagBucket, "Changes settings of a bucket.", updateBucket, idParam)),
		write("DeleteBucket", tagBucket, "Deletes a bucket, which must be empty, and its names.", deleteBucket, idParam),
		auditBody(slow(write("CleanupIncompleteUploads", tagBucket, "Throws old unfinished uploads away.", cleanupIncompleteUploads))),
		read("InspectObject", tagBucket, "What is stored of an object.", inspectObject, inBucket, ofKey),
		read("ListObjectVersions", tagBucket, "The versions of an object, newest first.", listObjectVersions, inBucket, ofKey, afterVersion),
		read("ListDeletedObjects", tagBucket, "Objects that were deleted and can be restored. A page may be empty although others follow.", listDeletedObjects, inBucket, ofPrefix, afterKey),
		auditBody(write("RestoreObjects", tagBucket, "Brings deleted objects back as they were before.", restoreObjects)),
		pointInTime(write("RewindBucket", tagBucket, "Restores a page of objects to their state at an earlier time, by adding versions and delete markers. An extension.", rewindBucket)),
		pointInTime(write("CloneBucket", tagBucket, "Copies a page of objects into a new bucket that shares their blocks. An extension.", cloneBucket)),

		auditBody(write("AddBucketAlias", tagAlias, "Gives a bucket a name: a global one, or one that a key alone knows.", addBucketAlias)),
		auditBody(write("RemoveBucketAlias", tagAlias, "Takes a name from a bucket.", removeBucketAlias)),
		auditBody(write("AllowBucketKey", tagRights, "Gives a key the rights that are true; others stay.", allowBucketKey)),
		auditBody(write("DenyBucketKey", tagRights, "Takes the rights that are true from a key; others stay.", denyBucketKey, withKeyPolicy)),

		newest(read("ListAdminTokens", tagToken, "All admin tokens, those of the configuration included.", listAdminTokens)),
		newest(read("GetAdminTokenInfo", tagToken, "One admin token.", getAdminTokenInfo, findByID, findByName)),
		read("GetCurrentAdminTokenInfo", tagToken, "The token of the request.", getCurrentAdminTokenInfo),
		auditBody(write("CreateAdminToken", tagToken, "Makes an admin token. Its secret is in this answer and nowhere else.", createAdminToken)),
		auditBody(write("UpdateAdminToken", tagToken, "Changes an admin token.", updateAdminToken, idParam)),
		write("CreateConsoleLink", tagToken, "Makes a link that signs in at the console once, with all rights, within an hour. An extension.", createConsoleLink),
		write("DeleteAdminToken", tagToken, "Revokes an admin token.", deleteAdminToken, idParam),

		write("ExportControlRecords", tagBackup, "Buckets, names, keys with their secrets, admin tokens: as they are stored. These operations are what hangar backup and hangar restore are made of; extensions.", exportControlRecords, afterRecord),
		large(write("ImportControlRecords", tagBackup, "Takes such records over; what is there stays.", importControlRecords)),
		unaudited(write("ExportRowHeads", tagBackup, "Lists the rows of a table of a bucket behind one.", exportRowHeads)),
		unaudited(large(write("ExportRows", tagBackup, "Reads rows.", exportRows))),
		large(write("ImportRows", tagBackup, "Writes rows, past quotas and rights. What they refer to must be there.", importRows)),
		read("ExportBlock", tagBackup, "Reads a block.", exportBlock, ofHash),
		unaudited(large(write("ImportBlock", tagBackup, "Stores a block for an object whose row will follow within minutes.", importBlock, ownerParams...))),
		unaudited(write("ReferenceBlocks", tagBackup, "Keeps blocks for an object too, if all of them are there.", referenceBlocks)),
	}, sealOperations(), eventOperations(), auditOperations(), replicationOperations(), backupStatusOperations(), applyOperations(), accessOperations()))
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
		Summary: "200 when every request can be served, else 503; text for people."},
	{Name: "Metrics", Method: http.MethodGet, Path: "/metrics", Tag: tagSpecial,
		Summary: "Metrics in the format of Prometheus. Wants the metrics token, if one is configured, or a token with Metrics in its scope."},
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
		Description: "Compatible with version 2 of Garage's Admin API; docs/admin-api.md names the differences.",
		Operations:  all,
		Problem:     reflect.TypeFor[adminv2.ErrorBody](),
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
		s.app.All(o.Path, s.handler(without(o.Name, invalid("this operation wants another HTTP method"))))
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
