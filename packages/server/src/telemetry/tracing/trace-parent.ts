/** Where a request's own span belongs (W3C Trace Context, `traceparent`). */
export interface TraceParent {
  readonly traceId: string;
  readonly spanId: string;
  readonly isSampled: boolean;
}

/** Undefined where it is missing or breaks the rules: then a trace begins here, as the specification has it. */
export function readTraceParent(values: readonly string[]): TraceParent | undefined {
  const [value = ''] = values;
  if (values.length !== 1 || value.length > 512) return undefined;
  // A later version may go on after the flags; version ff is none.
  const found = /^(?!ff)([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/.exec(value);
  const [, version, traceId = '', spanId = '', flags = '', more] = found ?? [];
  if (found === null || (version === '00' && more !== undefined)) return undefined;
  if (/^0+$/.test(traceId) || /^0+$/.test(spanId)) return undefined;
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & 1) === 1 };
}
