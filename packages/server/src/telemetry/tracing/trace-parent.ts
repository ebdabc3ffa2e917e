/** The parent of a request's span, from the W3C Trace Context `traceparent` header. */
export interface TraceParent {
  readonly traceId: string;
  readonly spanId: string;
  readonly isSampled: boolean;
}

/** Parses a `traceparent` header. Returns undefined if the header is missing or invalid. */
export function parseTraceParent(values: readonly string[]): TraceParent | undefined {
  const [value = ''] = values;
  if (values.length !== 1 || value.length > 512) return undefined;
  // Future versions may add fields after the flags. Version ff is invalid.
  const found = /^(?!ff)([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/.exec(value);
  const [, version, traceId = '', spanId = '', flags = '', more] = found ?? [];
  if (found === null || (version === '00' && more !== undefined)) return undefined;
  if (/^0+$/.test(traceId) || /^0+$/.test(spanId)) return undefined;
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & 1) === 1 };
}
