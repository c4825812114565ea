#!/usr/bin/env bash
# Checks what the chart says about wrong values. It needs helm, and no cluster.
set -euo pipefail
cd "$(dirname "$0")"

try() { output=$(helm install hexrd ../helm/hexrd --dry-run=client -f values/plain.yaml "$@" 2>&1); }
die() { echo "FAIL: $*: $(tail -n 5 <<<"$output")" >&2; exit 1; }

# refused SETTING PATTERN
refused() {
	! try --set "$1" || die "$1 was accepted"
	grep -qE "$2" <<<"$output" || die "$1 was refused without $2"
}

refused image.tag=1 'image.*want string'
refused 'unseal={awskms:ARN}' 'unseal.*want.*string'
refused backup.separate=no 'backup/separate.*true, false'
refused 'storage.keySize={4Gi}' 'storage/keySize.*want'
refused 'roles={writer}' 'is not NAMESPACE/'
refused 'roles={acme/../writer}' 'is not NAMESPACE/'
refused 'provisioners={acme/ci}' 'is not a tenant'
refused 'identity=builtin,roles={acme/crew/writer}' 'roles needs SPIRE'
refused trustDomain=spiffe://prod.example 'trustDomain.*does not match'
refused metrics.serviceMonitor=true 'set metrics.port'
refused metrics.port=7443 'cannot be 7443'

# A new release needs three choices, and the refusal's flag provides them.
refused unseal= '^  unseal +awskms'
refused unseal=none '^  unseal +awskms'
refused backup.to= '^  backup.to +a bucket'
refused backup.to=/tmp/ '^  backup.to +a bucket'
refused archive=file:/tmp 'another volume at /tmp'
refused archive= '^  archive +a bucket'
! output=$(helm template hexrd ../helm/hexrd 2>&1) || die "the chart has defaults"
helm template hexrd ../helm/hexrd --set "$(sed -n 's/.*add --set //p' <<<"$output")" >/dev/null || die "the refusal's flag does not work"
try --set backup.to=none,backup.separate=true && ! grep -qE 'backup, run|"backup","run"|hexrd-backups|"archive"|--with-archiver' <<<"$output" || die "none is a place"
try --set archive=file:/archive/ && [ "$(grep -cE 'hexrd-archive\b|--with-archiver' <<<"$output")" = 3 ] || die "the archive lacks its volume or its period"

# What worked without a schema still does.
try --set archiveReaders=,imagePullSecrets=,resources=,example=,roles=,provisioners=,spread=false,witness=1 \
	--set-string backup.separate=true || die "values that the last release took were refused"
try -f <(echo 'podAnnotations: {node: {account: 12345678}}') && grep -qF '"12345678"' <<<"$output" || die "a number was changed"

# The schema covers every value: none takes a list of lists.
mapfile -t keys < <(grep -oP '^\w+(?=:)' ../helm/hexrd/values.yaml)
! try -f <(printf '%s: [[1]]\n' "${keys[@]}") || die "lists were accepted"
for key in "${keys[@]}"; do grep -qE "at '/${key}['/]" <<<"$output" || die "the schema lacks $key"; done

# Without the trust domain, the chart renders no pod that cannot log in, and says so.
for pods in 'provisioners={acme}' example=true; do
	try --set "identity=builtin,$pods" || die "$pods was refused"
	[ "$(grep -c 'left out: set trustDomain' <<<"$output")" = 2 ] || die "the manifest and the notes must both explain it"
	! grep -q 'audience:.*hexrd://' <<<"$output" || die "$pods has no valid audience"
done

# The notes warn of a backup volume.
try && grep -q 'deleted with the namespace' <<<"$output" || die "the notes lack the warning about backups"
try --set backup.to=s3://b/ && ! grep -q 'deleted with the namespace' <<<"$output" || die "the notes warn of a bucket"

# Without an archive, the notes say when the audit log fills the volume, however its size is written.
try && grep -q 'all reads then stop' <<<"$output" || die "the notes lack the warning about the audit log"
for size in 10Gi:178:41 1.5T:25000:5787 600M:10:2 6000000000:100:23 6e9:100:23; do
	IFS=: read -r size million days <<<"$size"
	try -f <(echo "storage: {size: $size}") && grep -q "within $million million reads, or $days days" <<<"$output" || die "the notes are wrong for $size"
done
try --set archive=s3://b/ && ! grep -q 'all reads then stop' <<<"$output" || die "the notes warn despite an archive"

# The chart says that it cannot be a subchart.
output=$(helm show values ../helm/hexrd)
grep -q 'own release, never as a subchart' <<<"$output" || die "the values lack the warning about subcharts"

# The notes name the unknown keys, and no others.
try --set unsael=awskms:ARN,backup.too=s3://b/,podLabels.team=a,global.any=1,spread=null --set-string nodes=3 || die "unknown keys were refused"
grep -qF 'unknown values: "backup.too", "podLabels.team", "unsael".' <<<"$output" || die "the notes name other keys"
