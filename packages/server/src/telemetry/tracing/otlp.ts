import { errorTable } from '@lockstep/contract/errors';
import type { Random } from '@lockstep/seal/random';
import type { TracedRequest } from './request-trace.ts';

// The JSON encoding of OTLP (opentelemetry-proto, trace/v1): ids are hexadecimal, enums are numbers, and 64-bit
// integers are strings.

const kindInternal = 1;
const kindServer = 2;
const statusError = 2;
const sampledFlag = 1;

export interface OtlpAttributes {
  readonly [name: string]: string | undefined;
}

/** Encodes traces as one OTLP export request. `wallOffsetMs` is the wall clock minus the monotonic clock. */
export function encodeOtlpTraces(
  requests: readonly TracedRequest[],
  options: {
    readonly resource: OtlpAttributes;
    readonly version: string;
    readonly wallOffsetMs: number;
    readonly random: Random;
  },
): string {
  const toUnixNano = (ms: number): string => formatNanoseconds(ms + options.wallOffsetMs);
  const newId = (): string => options.random(8).toString('hex');
  const spans = requests.flatMap((request) => {
    const { traceId, parent, mount } = request;
    const spanId = newId();
    const requestSpan = {
      traceId,
      spanId,
      ...(parent === undefined ? {} : { parentSpanId: parent.spanId }),
      flags: sampledFlag,
      name: mount === undefined ? request.operation : `${request.operation} ${mount.path}`,
      kind: kindServer,
      startTimeUnixNano: toUnixNano(request.fromMs),
      endTimeUnixNano: toUnixNano(request.toMs),
      attributes: encodeAttributes({
        'lockstep.request_id': request.requestId,
        'lockstep.operation': request.operation,
        'lockstep.transport': request.transport,
        'lockstep.mount': mount?.path,
        'lockstep.mount_type': mount?.kind,
        'lockstep.code': request.code,
      }),
      // Client errors do not mark a server span as failed.
      status: request.code !== 'ok' && errorTable[request.code].http >= 500 ? { code: statusError } : {},
    };
    const steps = request.steps.map(({ name, fromMs, toMs }) => ({
      traceId,
      spanId: newId(),
      parentSpanId: spanId,
      flags: sampledFlag,
      name,
      kind: kindInternal,
      startTimeUnixNano: toUnixNano(fromMs),
      endTimeUnixNano: toUnixNano(toMs),
    }));
    return [requestSpan, ...steps];
  });
  const scopeSpans = [{ scope: { name: 'lockstep', version: options.version }, spans }];
  return JSON.stringify({
    resourceSpans: [{ resource: { attributes: encodeAttributes(options.resource) }, scopeSpans }],
  });
}

/** Converts milliseconds to nanoseconds, as a string because the result exceeds a double's precision. */
function formatNanoseconds(ms: number): string {
  const whole = Math.floor(ms);
  return `${whole}${String(Math.floor((ms - whole) * 1_000_000)).padStart(6, '0')}`;
}

function encodeAttributes(options: OtlpAttributes): readonly object[] {
  return Object.entries(options).flatMap(([key, value]) =>
    value === undefined ? [] : [{ key, value: { stringValue: value } }],
  );
}
