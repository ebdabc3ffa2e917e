import { errorTable } from '@lockstep/contract/errors';
import type { Random } from '@lockstep/seal/random';
import type { TracedRequest } from './request-trace.ts';

// The JSON encoding of OTLP (opentelemetry-proto, trace/v1): ids are hexadecimal, enums are numbers, and 64-bit
// integers are strings.

const [kindInternal, kindServer] = [1, 2];
const statusError = 2;
const sampledFlag = 1;

export interface Attributes {
  readonly [name: string]: string | undefined;
}

/** Encodes traces as one OTLP export request. `wallOffsetMs` is the wall clock minus the monotonic clock. */
export function otlpMessage(
  requests: readonly TracedRequest[],
  of: {
    readonly resource: Attributes;
    readonly version: string;
    readonly wallOffsetMs: number;
    readonly random: Random;
  },
): string {
  const at = (ms: number): string => nanoseconds(ms + of.wallOffsetMs);
  const newId = (): string => of.random(8).toString('hex');
  const spans = requests.flatMap((request) => {
    const { traceId, parent, mount } = request;
    const spanId = newId();
    const own = {
      traceId,
      spanId,
      ...(parent === undefined ? {} : { parentSpanId: parent.spanId }),
      flags: sampledFlag,
      name: mount === undefined ? request.operation : `${request.operation} ${mount.path}`,
      kind: kindServer,
      startTimeUnixNano: at(request.fromMs),
      endTimeUnixNano: at(request.toMs),
      attributes: attributes({
        'lockstep.request_id': request.requestId,
        'lockstep.operation': request.operation,
        'lockstep.door': request.door,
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
      startTimeUnixNano: at(fromMs),
      endTimeUnixNano: at(toMs),
    }));
    return [own, ...steps];
  });
  const scopeSpans = [{ scope: { name: 'lockstep', version: of.version }, spans }];
  return JSON.stringify({ resourceSpans: [{ resource: { attributes: attributes(of.resource) }, scopeSpans }] });
}

/** Converts milliseconds to nanoseconds, as a string because the result exceeds a double's precision. */
function nanoseconds(ms: number): string {
  const whole = Math.floor(ms);
  return `${whole}${String(Math.floor((ms - whole) * 1_000_000)).padStart(6, '0')}`;
}

function attributes(of: Attributes): readonly object[] {
  return Object.entries(of).flatMap(([key, value]) =>
    value === undefined ? [] : [{ key, value: { stringValue: value } }],
  );
}
