package ship

import (
	"encoding/json"
	"net"
	"strconv"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
)

// format encodes a row as one line of JSON.
type format func(*hexrv1.AuditRow) ([]byte, error)

var formats = map[string]format{
	"json": func(r *hexrv1.AuditRow) ([]byte, error) { return encode(hexrv1.ToJSON(r)) },
	"ocsf": func(r *hexrv1.AuditRow) ([]byte, error) { return encode(toOCSF(r)) },
}

// encode spells out invisible characters, since agents write some of a row's text, and people read the lines in terminals.
func encode(event any) ([]byte, error) {
	line, err := json.Marshal(event)
	return []byte(hexrv1.Printable(string(line))), err
}

// OCSF's numbers, of its class API Activity.
const (
	ocsfVersion  = "1.3.0"
	ocsfCategory = 6
	ocsfClass    = 6003

	ocsfCreate, ocsfRead, ocsfUpdate, ocsfDelete, ocsfOther = 1, 2, 3, 4, 99
	ocsfInformational, ocsfLow, ocsfHigh                    = 1, 2, 4
	ocsfSuccess, ocsfFailure                                = 1, 2
)

var ocsfActivities = map[string]int{
	audit.OpGet.String(): ocsfRead, audit.OpUse.String(): ocsfRead, audit.OpList.String(): ocsfRead, audit.OpDescribe.String(): ocsfRead,
	audit.OpVersions.String(): ocsfRead, audit.OpWatch.String(): ocsfRead, audit.OpAuditQuery.String(): ocsfRead, audit.OpAuditTail.String(): ocsfRead,
	audit.OpPut.String(): ocsfUpdate, audit.OpUndelete.String(): ocsfUpdate, audit.OpSettingsSet.String(): ocsfUpdate, audit.OpRotateCommit.String(): ocsfUpdate,
	audit.OpDelete.String(): ocsfDelete, audit.OpDestroy.String(): ocsfDelete,
	audit.OpTokenCreate.String(): ocsfCreate, audit.OpIdentityAdd.String(): ocsfCreate, audit.OpBackupCreate.String(): ocsfCreate,
}

type object = map[string]any

// toOCSF converts a row for tools that know the Open Cybersecurity Schema Framework. Fields that it does not know are in "unmapped".
func toOCSF(r *hexrv1.AuditRow) object {
	activity, severity, status := ocsfActivities[r.GetOperation()], ocsfInformational, ocsfSuccess
	if activity == 0 {
		activity = ocsfOther
	}
	if r.Refused() {
		severity, status = ocsfLow, ocsfFailure
	}
	if r.GetOutcome() == audit.Canary.String() {
		severity = ocsfHigh
	}
	source := object{"name": r.GetNode()} // a node did it by itself
	if host, _, err := net.SplitHostPort(r.GetPeer()); err == nil {
		source = object{"ip": host}
	}
	event := object{
		"category_uid": ocsfCategory, "class_uid": ocsfClass, "activity_id": activity, "type_uid": 100*ocsfClass + activity,
		"severity_id": severity, "status_id": status, "status_code": r.GetOutcome(), "time": r.GetTime().AsTime().UnixMilli(),
		"metadata": object{
			"version": ocsfVersion, "product": object{"name": "hexrd", "vendor_name": "hexrd"}, "log_name": "audit",
			"uid": r.GetLeafHash(), "sequence": r.GetIndex(), "correlation_uid": r.GetRequestId(),
		},
		"actor":        object{"user": object{"uid": r.GetCaller()}},
		"api":          object{"operation": r.GetOperation(), "service": object{"name": "hexrd"}},
		"src_endpoint": source, "dst_endpoint": object{"name": r.GetNode()},
		"unmapped": object{"detail": r.GetDetail(), "taken_for": r.GetTakenFor(), "trace_id": r.GetTraceId(), "svid": r.GetSvid()},
	}
	if activity == ocsfOther { // the schema then requires the source's own name
		event["activity_name"] = r.GetOperation()
	}
	if r.GetPath() != "" {
		event["resources"] = []object{{"type": "secret", "name": r.GetPath(), "namespace": r.GetScope(), "version": strconv.FormatUint(r.GetVersion(), 10)}}
	}
	return event
}
