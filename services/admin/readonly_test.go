package admin_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// readOnlyOperations is the reviewed result of the derivation. Before you add a name, check that the
// operation changes nothing, and that no text in its response can quote a secret.
var readOnlyOperations = strings.Fields(`
	CheckAccess CheckZone GetAdminTokenInfo GetBackupSchedule GetBackupStatus GetBlockInfo GetBucketInfo
	GetClusterHealth GetClusterHistory GetClusterLayout GetClusterLayoutHistory GetClusterStatistics GetClusterStatus
	GetCurrentAdminTokenInfo GetKeyInfo GetNodeInfo GetNodeStatistics GetPersonInfo GetReplicationStatus GetSealStatus
	GetUsage GetWorkerInfo GetWorkerVariable ListAdminTokens ListAuditEntries ListBlockErrors ListBucketAccess
	ListBuckets ListBucketsInfo ListDeletedObjects ListDenials ListEventRoutes ListKeys ListKeysInfo ListLostObjects
	ListMachines ListObjectVersions ListPeople ListPolicies ListReplicationTargets ListRequests ListRewinds ListWorkers Metrics
	PlanCluster PreviewClusterLayoutChanges WatchRequests`)

func TestReadOnlyTokenWithEveryOperation(t *testing.T) {
	t.Parallel()
	c := readContract(t)
	s := start(t)
	s.boot()
	made := s.want(200, "POST", "/v2/CreateAdminToken", m{"name": "on-call", "scope": []string{catalog.ScopeReadOnly}}).json
	key := s.want(200, "POST", "/v2/CreateKey", m{"name": "app"}).json
	keyID := key["accessKeyId"].(string)
	renewed := s.want(200, "POST", "/v2/RenewKey?id="+keyID, m{}).json
	bucketID := s.want(200, "GET", "/v2/GetBucketInfo?globalAlias=first", nil).json["id"].(string)
	_, tokenSecret, _ := strings.Cut(made["secretToken"].(string), ".")
	secrets := []string{token, "metrics-token", tokenSecret, key["secretAccessKey"].(string), renewed["secretAccessKey"].(string)}
	before := s.want(200, "POST", "/v2/ExportControlRecords", nil).body

	ids := map[string]string{"GetKeyInfo": keyID, "GetAdminTokenInfo": made["id"].(string), "GetBucketInfo": bucketID}
	s.token = made["secretToken"].(string)
	for _, name := range c.names() {
		o := c.operations[name]
		a := s.call(o.method, o.path+"?node=*&access=true&bucket=first&bucketId="+bucketID+"&id="+ids[name], m{})
		allowed := o.open || slices.Contains(readOnlyOperations, name)
		if (a.status != http.StatusForbidden) != allowed {
			t.Errorf("%s: got %d %.200s, want allowed = %t", name, a.status, a.body, allowed)
		}
		refuse(t, name, string(a.body), secrets)
	}
	for _, path := range []string{"/v2/GetKeyInfo", "/v1/key"} {
		s.want(200, "GET", path+"?id="+keyID, nil)
		s.want(403, "GET", path+"?id="+keyID+"&showSecretKey=true", nil)
	}
	refuse(t, "ListKeysInfo", string(s.want(200, "GET", "/v2/ListKeysInfo?showSecretKey=true", nil).body), secrets)

	s.token = token
	if after := s.want(200, "POST", "/v2/ExportControlRecords", nil).body; string(after) != string(before) {
		t.Errorf("the control records changed from\n%s to\n%s", before, after)
	}
}

// Gateways, and all processes of release 1.3, judge a token by catalog.Token.Allows.
func TestStoredReadOnlyScopeNamesNoOperation(t *testing.T) {
	t.Parallel()
	stored := catalog.Token{Scope: []string{catalog.ScopeReadOnly}}
	require.NoError(t, require.That(!stored.AllowsObjects(), "the token has access to objects"))
	if i := slices.IndexFunc(readContract(t).names(), stored.Allows); i >= 0 {
		t.Errorf("the stored scope allows %s", readContract(t).names()[i])
	}
}
