/**
 * Encodes a `grpc-status-details-bin` value for tests: a google.rpc.Status with an ErrorInfo and an optional
 * BadRequest.
 */
export function encodeStatusDetails(reason: string, domain = 'lockstep', field?: string, subcode?: string): Buffer {
  const encodeField = (number: number, value: Buffer): Buffer => {
    const length = value.length < 128 ? [value.length] : [(value.length % 128) | 0x80, Math.floor(value.length / 128)];
    return Buffer.concat([Buffer.from([number * 8 + 2, ...length]), value]);
  };
  const encodePair = (first: string, second: string): Buffer =>
    Buffer.concat([encodeField(1, Buffer.from(first)), encodeField(2, Buffer.from(second))]);
  const metadata = subcode === undefined ? [] : [encodeField(3, encodePair('subcode', subcode))];
  const info = Buffer.concat([encodePair(reason, domain), ...metadata]);
  const any = (type: string, value: Buffer): Buffer =>
    encodeField(
      3,
      Buffer.concat([encodeField(1, Buffer.from(`type.googleapis.com/google.rpc.${type}`)), encodeField(2, value)]),
    );
  const other = any('RetryInfo', Buffer.alloc(0));
  const violation = encodeField(1, encodeField(1, Buffer.from(field ?? '')));
  const parts = [other, any('ErrorInfo', info), ...(field === undefined ? [] : [any('BadRequest', violation)])];
  return Buffer.concat([Buffer.from([8, 14]), encodeField(2, Buffer.from('message')), ...parts]);
}
