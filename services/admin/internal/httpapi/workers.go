package httpapi

import (
	"context"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

func workerMatches(filter adminv2.WhichWorkers, w nodeapi.Worker) bool {
	busy := w.State == nodeapi.Busy || w.State == nodeapi.Throttled
	if filter.BusyOnly && !busy {
		return false
	}
	return !filter.ErrorOnly || w.Errors != 0
}

func listWorkers(c call, in adminv2.WhichWorkers) (adminv2.PerNode[[]adminv2.WorkerInfo], error) {
	return ask(c, onlyThis(c), ops.QuickAnswer, func(ctx context.Context, r nodeapi.Remote) ([]adminv2.WorkerInfo, error) {
		list, err := r.Workers(ctx)
		if err != nil {
			return nil, err
		}
		out := []adminv2.WorkerInfo{}
		for _, w := range list {
			if workerMatches(in, w) {
				out = append(out, wire.DescribeWorker(w, c.s.ops.Now()))
			}
		}
		return out, nil
	})
}

func getWorkerInfo(c call, in adminv2.WhichWorker) (adminv2.PerNode[adminv2.WorkerInfo], error) {
	if in.ID == nil {
		return adminv2.PerNode[adminv2.WorkerInfo]{}, invalid("a worker id is required")
	}
	return ask(c, onlyThis(c), ops.QuickAnswer, func(ctx context.Context, r nodeapi.Remote) (info adminv2.WorkerInfo, err error) {
		list, err := r.Workers(ctx)
		if err != nil {
			return info, err
		}
		for _, w := range list {
			if w.ID == *in.ID {
				return wire.DescribeWorker(w, c.s.ops.Now()), nil
			}
		}
		return info, fault.New(fault.NotFound, "the node has no worker %d", *in.ID)
	})
}

// severalServices reports whether a question is for nodes of several services, not all of
// which have what it is about.
func severalServices(c call) bool {
	return c.Query("node") == ops.AllNodes || c.Query("node") == ops.ThisNode
}

// absence is how a node fails that does not have what is asked for: those of several
// services are left out then.
func absence(c call) fault.Kind {
	if severalServices(c) {
		return fault.NotImplemented
	}
	return fault.NotFound
}

// getWorkerVariable leaves out nodes that do not have the variable when it is for those of
// several services.
func getWorkerVariable(c call, in adminv2.WhichVariable) (adminv2.PerNode[map[string]string], error) {
	missing := absence(c)
	return ask(c, ops.EveryService, ops.QuickAnswer, func(ctx context.Context, r nodeapi.Remote) (map[string]string, error) {
		all, err := r.Variables(ctx)
		if err != nil || in.Variable == nil {
			return all, err
		}
		value, ok := all[*in.Variable]
		if !ok {
			return nil, fault.New(missing, "the node has no variable %q", *in.Variable)
		}
		return map[string]string{*in.Variable: value}, nil
	})
}

// setWorkerVariable likewise.
func setWorkerVariable(c call, in adminv2.VariableChange) (adminv2.PerNode[adminv2.Variable], error) {
	if in.Variable == nil || in.Value == nil {
		return adminv2.PerNode[adminv2.Variable]{}, invalid("variable and value are required")
	}
	if err := checkSeenValues(c, in); err != nil {
		return adminv2.PerNode[adminv2.Variable]{}, err
	}

	set, all := adminv2.Variable{Variable: *in.Variable, Value: *in.Value}, severalServices(c)
	return ask(c, ops.EveryService, ops.QuickAnswer, func(ctx context.Context, r nodeapi.Remote) (adminv2.Variable, error) {
		err := r.SetVariable(ctx, set.Variable, set.Value)
		if all && fault.Is(err, fault.NotFound) {
			err = fault.New(fault.NotImplemented, "the node has no variable %q", set.Variable)
		}
		return set, err
	})
}

// checkSeenValues is the precondition of a variable, which each node stores outside the control state.
// All nodes are checked before the first write, so that a refusal changes nothing.
func checkSeenValues(c call, in adminv2.VariableChange) error {
	if len(in.IfValues) == 0 {
		return nil
	}
	current, err := getWorkerVariable(c, adminv2.WhichVariable{Variable: in.Variable})
	if err != nil {
		return err
	}

	for _, variables := range current.Success {
		if value := variables[*in.Variable]; !slices.Contains(in.IfValues, value) {
			return fault.New(fault.Precondition, "this was not saved, because %s was changed to %s in the meantime. Check the current value, then repeat the change", *in.Variable, value)
		}
	}
	return nil
}
