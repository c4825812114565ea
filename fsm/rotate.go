package fsm

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// A rotation: a caller takes the record's lease, stages a pending version, and
// commits it by compare-and-set or gives up. The lease's generation is a fencing
// token: a rotator that lost the lease can change nothing, however late it comes. A
// lease that ended and that nobody took is still good. A put after the beginning wins.

// rotateBegin acquires the lease, takes over an expired one, or extends the caller's own. A version that the previous rotator left
// pending is kept if it can still be committed, so that the new one can decide what to do with it.
func (x *access) rotateBegin(op *fsmpb.RotateBegin) *fsmpb.Result {
	r, refused := x.recordToRotate(op.GetPath(), op.GetScope())
	if refused != nil {
		return refused
	}
	old := r.head.GetRotation()
	switch {
	case op.GetGeneration() != 0:
		return x.keepLease(r, op)
	case !x.live(r):
		return because(notFound(), fsmpb.Reason_REASON_CURRENT_GONE)
	case r.version(0).GetRole() != nil:
		return outcome(fsmpb.Outcome_OUTCOME_CLOUD_ROLE)
	case r.holdsGrant(): // its lease is for brokers
		return because(invalid(), fsmpb.Reason_REASON_NOT_ROTATABLE)
	case old.GetLeaseUntil() > x.st.Time:
		return because(conflict(), fsmpb.Reason_REASON_LEASE_HELD)
	case x.shadowed(r):
		return outcome(fsmpb.Outcome_OUTCOME_SHADOWED)
	case x.losesBinding(r):
		return because(outcome(fsmpb.Outcome_OUTCOME_BROKERED), fsmpb.Reason_REASON_LOSES_BINDING)
	}
	provisioner := x.caller.Class == ClassProvisioner
	// An agent may not finish what a provisioner made, nor the other way round. A put also voids the staged version.
	if old.GetByProvisioner() != provisioner || old.GetBase() != r.current() {
		x.dropPending(r)
		old = nil
	}
	r.head.Generation++
	r.head.Rotation = &fsmpb.Rotation{
		Holder: x.caller.ID, Generation: r.head.Generation, LeaseUntil: x.st.Time + op.GetTtl(),
		Pending: old.GetPending(), Base: r.current(), ByProvisioner: provisioner, Grace: op.GetGrace(),
	}
	x.save(r)
	res := x.rotationState(r)
	res.GetRotation().Resumed = old.GetPending() != 0
	return res
}

func (x *access) keepLease(r *record, op *fsmpb.RotateBegin) *fsmpb.Result {
	if !x.holdsLease(r, op.GetGeneration()) {
		return because(conflict(), fsmpb.Reason_REASON_LEASE_LOST)
	}
	r.head.Rotation.LeaseUntil = max(r.head.Rotation.GetLeaseUntil(), x.st.Time+op.GetTtl())
	x.save(r)
	return x.rotationState(r)
}

// holdsLease reports whether the caller has the lease of that generation.
func (x *access) holdsLease(r *record, generation uint64) bool {
	x.detail = "generation " + strconv.FormatUint(generation, 10)
	rot := r.head.GetRotation()
	return rot.GetGeneration() == generation && rot.GetHolder() == x.caller.ID
}

// rotateStage makes the pending version. Unless the access has labels, it gets those of the current one.
func (x *access) rotateStage(op *fsmpb.RotateStage) *fsmpb.Result {
	r, refused := x.recordToRotate(op.GetPath(), op.GetScope())
	if refused != nil {
		return refused
	}
	switch misfit := checkFit(r.head.GetBinding(), op.GetForm(), op.GetUnsendable()); {
	case !x.holdsLease(r, op.GetGeneration()):
		return because(conflict(), fsmpb.Reason_REASON_LEASE_LOST)
	case !x.live(r):
		return because(notFound(), fsmpb.Reason_REASON_CURRENT_GONE)
	case r.version(0).GetRole() != nil:
		return outcome(fsmpb.Outcome_OUTCOME_CLOUD_ROLE)
	case r.head.GetRotation().GetBase() != r.current():
		x.version = r.current()
		return because(conflict(), fsmpb.Reason_REASON_PUT_MEANWHILE)
	case op.GetSize() > x.st.Settings.GetValueMaxBytes():
		return invalid()
	case misfit != nil:
		return misfit
	case x.shadowed(r):
		return outcome(fsmpb.Outcome_OUTCOME_SHADOWED)
	case x.losesBinding(r):
		return because(outcome(fsmpb.Outcome_OUTCOME_BROKERED), fsmpb.Reason_REASON_LOSES_BINDING)
	case !x.withinQuota(r.scope, 0, op.GetSize()):
		return overQuota()
	}
	x.dropPending(r)
	labels := op.GetLabels()
	if len(labels) == 0 {
		labels = r.labels(x.t, r.version(0))
	}
	v := x.addVersion(r, op.GetSealed(), op.GetSize(), labels)
	v.Pending = true
	r.head.Current, r.head.Rotation.Pending = r.head.Rotation.GetBase(), r.head.Version
	x.save(r)
	res := x.rotationState(r)
	res.GetRotation().Labels = labels
	if b := r.head.GetBinding(); b != nil { // as for a put: another provisioner may have chosen the hosts
		x.detail += ", " + binding.Describe(b)
	}
	return res
}

// dropPending destroys the pending version, if there is one. It leaves the head
// altogether: versions that were only staged would make that grow without end.
func (x *access) dropPending(r *record) {
	v := r.version(r.head.GetRotation().GetPending())
	if v == nil || !v.GetPending() {
		return
	}
	x.dropVersion(r, v, x.t.Erase)
	r.head.Versions = slices.DeleteFunc(r.head.Versions, func(o *fsmpb.VersionMeta) bool { return o == v })
}

// rotateCommit makes the pending version current, where what it replaces still
// is: a put in between wins. It doesn't repeat the other checks of rotateStage. The
// service may already have the staged value, and a refusal now would lose it.
func (x *access) rotateCommit(op *fsmpb.RotateCommit) *fsmpb.Result {
	r, refused := x.recordToRotate(op.GetPath(), op.GetScope())
	if refused != nil {
		return refused
	}
	if !x.holdsLease(r, op.GetGeneration()) {
		return because(conflict(), fsmpb.Reason_REASON_LEASE_LOST)
	}
	rot, pending := r.head.GetRotation(), r.version(op.GetVersion())
	x.version = r.current()
	switch {
	case rot.GetBase() != r.current():
		return because(conflict(), fsmpb.Reason_REASON_PUT_MEANWHILE)
	case rot.GetPending() != op.GetVersion() || !pending.GetPending():
		return conflict()
	}
	if op.Grace != nil {
		rot.Grace = op.GetGrace()
	}
	state := &fsmpb.RotationState{Path: r.path, Scope: r.scope.String(), Current: op.GetVersion()}
	old := r.version(0)
	if old != nil && !old.GetDestroyed() {
		if x.st.Level >= 2 {
			old.PutExpiresAt = new(old.GetExpiresAt())
		}
		x.endVersion(r, old, x.st.Time+rot.GetGrace())
		r.head.Previous = old.GetVersion()
		state.Previous, state.PreviousUntil = old.GetVersion(), old.GetExpiresAt()
	}
	x.rememberBinding(r)
	pending.Pending = false
	r.head.ByProvisioner = rot.GetByProvisioner()
	r.head.Rotation = nil
	x.setCurrent(r, pending)
	x.prune(r)
	x.save(r)
	x.logChange(r, fsmpb.Change_KIND_ROTATE, op.GetVersion())
	x.version = op.GetVersion()
	return fsmpb.Granted(&fsmpb.Result_Rotation{Rotation: state})
}

// rotateAbort destroys what is pending, and gives the lease back.
func (x *access) rotateAbort(op *fsmpb.RotateAbort) *fsmpb.Result {
	r, refused := x.recordToChange(op.GetPath(), op.GetScope(), mayWrite)
	if refused != nil {
		return refused
	}
	if !x.holdsLease(r, op.GetGeneration()) {
		return because(conflict(), fsmpb.Reason_REASON_LEASE_LOST)
	}
	res := x.rotationState(r)
	if v := r.version(r.head.GetRotation().GetPending()); v != nil && v.GetPending() {
		x.destroyVersion(r, v)
	}
	r.head.Rotation = nil
	x.save(r)
	return res
}

// rotateSchedule says how often the record is to be rotated.
func (x *access) rotateSchedule(op *fsmpb.RotateSchedule) *fsmpb.Result {
	r, refused := x.undeletedRecord(op.GetPath(), op.GetScope())
	if refused != nil {
		return refused
	}
	if r.version(0).GetRole() != nil {
		return outcome(fsmpb.Outcome_OUTCOME_CLOUD_ROLE)
	}
	r.head.Period = op.GetPeriod()
	x.scheduleRotation(r)
	x.save(r)
	return fsmpb.Granted(&fsmpb.Result_Rotation{Rotation: &fsmpb.RotationState{
		Path: r.path, Scope: r.scope.String(), Period: r.head.GetPeriod(), DueAt: r.head.GetDueAt(),
	}})
}

// rotationState is the result of a step: what the lease's holder goes on with.
func (x *access) rotationState(r *record) *fsmpb.Result {
	rot := r.head.GetRotation()
	x.version, x.detail = rot.GetPending(), "generation "+strconv.FormatUint(rot.GetGeneration(), 10)
	return fsmpb.Granted(&fsmpb.Result_Rotation{Rotation: &fsmpb.RotationState{
		Path: r.path, Scope: r.scope.String(), Generation: rot.GetGeneration(), Current: r.current(),
		Pending: rot.GetPending(), LeaseUntil: rot.GetLeaseUntil(),
	}})
}

func validateRotateBegin(a *fsmpb.Access, trustDomain string) error {
	ttl := a.GetRotateBegin().GetTtl()
	return cmp.Or(
		require(ttl > 0 && ttl <= maxLease, "time of the lease"),
		validGrace(a.GetRotateBegin().GetGrace()),
		validateChange(a, trustDomain))
}

func validGrace(grace int64) error { return require(grace >= 0 && grace <= maxPeriod, "grace") }

func validateRotateStage(a *fsmpb.Access, trustDomain string) error {
	op := a.GetRotateStage()
	return cmp.Or(validValue(op.GetSealed(), op.GetSize(), op.GetLabels()), validateChange(a, trustDomain))
}

func validateRotateCommit(a *fsmpb.Access, trustDomain string) error {
	op := a.GetRotateCommit()
	return cmp.Or(require(op.GetVersion() != 0, "version"), validGrace(op.GetGrace()), validateChange(a, trustDomain))
}

func validateRotateSchedule(a *fsmpb.Access, trustDomain string) error {
	return cmp.Or(validRotationPeriod(a.GetRotateSchedule().GetPeriod()), validateChange(a, trustDomain))
}
