package telemetry

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
)

// newTracers follows OpenTelemetry's standard variables. Which collector,
// headers, timeouts and sampler are the exporter's and the SDK's own reading of
// them; here is decided only whether to export, and how.
func newTracers(ctx context.Context, log *slog.Logger, getenv func(string) string, service, version string, c Config) (
	p trace.TracerProvider, stop func(ctx context.Context) error, err error,
) {
	const prefix = "OTEL_EXPORTER_OTLP_"
	setting := func(name string) string {
		return cmp.Or(getenv(prefix+"TRACES_"+name), getenv(prefix+name))
	}
	// A Compose profile can start a collector, but cannot set the variables of other services. The name
	// lacks the prefix HANGAR_, because the image of an earlier release would refuse it.
	optional := ""
	if setting("ENDPOINT") == "" {
		optional = getenv("OTEL_OPTIONAL_COLLECTOR")
	}
	if setting("ENDPOINT")+optional == "" || getenv("OTEL_TRACES_EXPORTER") == "none" ||
		strings.EqualFold(getenv("OTEL_SDK_DISABLED"), "true") {
		return noop.NewTracerProvider(), func(context.Context) error { return nil }, nil
	}
	var client otlptrace.Client
	switch protocol := setting("PROTOCOL"); strings.ToLower(protocol) {
	case "grpc":
		client = otlptracegrpc.NewClient()
	default: // OpenTelemetry wants a warning, and a value that is not known to count as none
		log.WarnContext(ctx, prefix+"PROTOCOL is neither http/protobuf nor grpc: traces are sent by http/protobuf", "protocol", protocol)
		fallthrough
	case "http/protobuf", "":
		client = otlptracehttp.NewClient()
	}
	if optional != "" {
		client = otlptracehttp.NewClient(otlptracehttp.WithEndpoint(optional), otlptracehttp.WithInsecure())
	}
	exporter, err := otlptrace.New(ctx, client)
	if err != nil {
		return nil, nil, err
	}
	// Later options win: OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES come last.
	res, err := resource.New(ctx, resource.WithAttributes(
		attribute.String("service.namespace", "hangar"),
		attribute.String("service.name", strings.TrimSuffix("hangar-"+service, "-hangar")), // all in one process is "hangar"
		attribute.String("service.version", version),
	), resource.WithHost(), resource.WithAttributes(c.identity()...), resource.WithFromEnv())
	switch {
	case errors.Is(err, resource.ErrPartialResource):
		log.WarnContext(ctx, "OTEL_RESOURCE_ATTRIBUTES: ignoring entries that are not NAME=VALUE", "error", err)
	case err != nil:
		return nil, nil, err
	}
	exporting := sdk.NewTracerProvider(sdk.WithBatcher(exporter), sdk.WithResource(res))
	if optional == "" {
		return exporting, exporting.Shutdown, nil
	}

	pausing := &pausingProvider{TracerProvider: exporting}
	stopWatching := pausing.watchCollector(ctx, optional)
	return pausing, func(ctx context.Context) error {
		return errors.Join(stopWatching(), exporting.Shutdown(ctx))
	}, nil
}

// identity returns the resource attributes that tell this process from others of its service.
func (c Config) identity() []attribute.KeyValue {
	all := []attribute.KeyValue{
		attribute.String("host.name", c.Hostname),
		attribute.String("hangar.zone", c.Zone),
		attribute.String("service.instance.id", c.Node),
	}
	return slices.DeleteFunc(all, func(a attribute.KeyValue) bool { return a.Value.AsString() == "" })
}
