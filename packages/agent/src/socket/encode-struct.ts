import {
  message,
  optionalBool,
  optionalBytes,
  optionalText,
  optionalUint,
  repeatedBytes,
  repeatedEmbed,
  bytes,
  text,
} from '@lockstep/contract/wire';

const struct = message({ fields: repeatedEmbed(1, message({ key: text(1), value: bytes(2) })) });
const list = message({ values: repeatedBytes(1) });
const value = message({
  null: optionalUint(1),
  string: optionalText(3),
  bool: optionalBool(4),
  struct: optionalBytes(5),
  list: optionalBytes(6),
});
/** The tag of `number_value`: field 2, with a 64-bit value. */
const numberTag = 0x11;

/** Encodes a JSON object as a google.protobuf.Struct. */
export const encodeStruct = (object: object): Buffer =>
  struct.encode({ fields: Object.entries(object).map(([key, member]) => ({ key, value: encodeValue(member) })) });

function encodeValue(json: unknown): Buffer {
  if (typeof json === 'number') {
    const encoded = Buffer.alloc(9, numberTag);
    encoded.writeDoubleLE(json, 1);
    return encoded;
  }
  if (typeof json === 'string') return value.encode({ ...value.initial, string: json });
  if (typeof json === 'boolean') return value.encode({ ...value.initial, bool: json });
  if (typeof json !== 'object' || json === null) return value.encode({ ...value.initial, null: 0 });
  if (!Array.isArray(json)) return value.encode({ ...value.initial, struct: encodeStruct(json) });
  return value.encode({ ...value.initial, list: list.encode({ values: json.map(encodeValue) }) });
}
