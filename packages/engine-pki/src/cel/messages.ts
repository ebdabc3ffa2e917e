// OpenBao's protobuf messages for CEL program output, limited to the fields valid for leaf certificates.
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';

/** Field type numbers from protobuf's `FieldDescriptorProto`. */
const Kind = { INT64: 3, UINT64: 4, BOOL: 8, STRING: 9, MESSAGE: 11, BYTES: 12, UINT32: 13 } as const;

/** Protobuf package in which CEL programs resolve type names. */
export const celNamespace = 'openbao.pki';

/** A field definition. `kind` is a scalar type number or a fully qualified message name. */
type FieldRow = readonly [name: string, number: number, kind: number | string, isList?: 'list'];

const pkix: readonly FieldRow[] = [
  ['Country', 1, Kind.STRING, 'list'],
  ['Organization', 2, Kind.STRING, 'list'],
  ['OrganizationUnit', 3, Kind.STRING, 'list'],
  ['Locality', 4, Kind.STRING, 'list'],
  ['Province', 5, Kind.STRING, 'list'],
  ['StreetAddress', 6, Kind.STRING, 'list'],
  ['PostalCode', 7, Kind.STRING, 'list'],
  ['SerialNumber', 8, Kind.STRING],
  ['CommonName', 9, Kind.STRING],
];

const address: readonly FieldRow[] = [
  ['Scheme', 1, Kind.STRING],
  ['Opaque', 2, Kind.STRING],
  ['Host', 4, Kind.STRING],
  ['Path', 5, Kind.STRING],
  ['RawQuery', 9, Kind.STRING],
  ['Fragment', 10, Kind.STRING],
];

const template: readonly FieldRow[] = [
  ['Subject', 2, '.openbao.pki.PKIX.Name'],
  ['NotBefore', 3, '.google.protobuf.Timestamp'],
  ['NotAfter', 4, '.google.protobuf.Timestamp'],
  ['KeyUsage', 5, Kind.INT64],
  ['ExtKeyUsage', 9, Kind.INT64, 'list'],
  ['UnknownExtKeyUsage', 10, '.openbao.pki.ObjectIdentifier', 'list'],
  ['BasicConstraintsValid', 11, Kind.BOOL],
  ['DNSNames', 16, Kind.STRING, 'list'],
  ['EmailAddresses', 17, Kind.STRING, 'list'],
  ['IPAddresses', 18, '.openbao.pki.net.IP', 'list'],
  ['URIs', 19, '.openbao.pki.url.URL', 'list'],
  ['PolicyIdentifiers', 29, '.openbao.pki.ObjectIdentifier', 'list'],
];

const output: readonly FieldRow[] = [
  ['template', 1, '.openbao.pki.CertTemplate'],
  ['issuer_ref', 2, Kind.STRING],
  ['use_pss', 3, Kind.BOOL],
  ['signature_bits', 4, Kind.UINT32],
  ['generate_lease', 5, Kind.BOOL],
  ['no_store', 6, Kind.BOOL],
  ['warnings', 7, Kind.STRING],
  ['key_type', 9, Kind.STRING],
  ['key_bits', 10, Kind.UINT64],
];

/** Key usage names indexed by bit position in Go's `x509.KeyUsage`, as OpenBao uses it. */
export const keyUsagesByBit: readonly string[] = [
  'DigitalSignature',
  'ContentCommitment',
  'KeyEncipherment',
  'DataEncipherment',
  'KeyAgreement',
  'CertSign',
  'CRLSign',
  'EncipherOnly',
  'DecipherOnly',
];

/** Extended key usage names indexed by Go's `x509.ExtKeyUsage` value. */
export const extKeyUsagesByNumber: readonly string[] = [
  'Any',
  'ServerAuth',
  'ClientAuth',
  'CodeSigning',
  'EmailProtection',
  'IPSECEndSystem',
  'IPSECTunnel',
  'IPSECUser',
  'TimeStamping',
  'OCSPSigning',
];

interface MessageRow {
  readonly name: string;
  readonly field: { name: string; number: number; type: number; label: number; typeName?: string }[];
  readonly nestedType: MessageRow[];
}

function defineMessage(name: string, fields: readonly FieldRow[], nestedType: MessageRow[] = []): MessageRow {
  const field = fields.map(([fieldName, number, kind, isList]) => ({
    name: fieldName,
    number,
    label: isList === undefined ? 1 : 3,
    ...(typeof kind === 'string' ? { type: Kind.MESSAGE, typeName: kind } : { type: kind }),
  }));
  return { name, field, nestedType };
}

export function describeCelMessages(): MessageInitShape<typeof FileDescriptorProtoSchema> {
  return {
    name: 'cel.proto',
    package: celNamespace,
    syntax: 'proto3',
    dependency: ['google/protobuf/timestamp.proto'],
    messageType: [
      defineMessage('PKIX', [], [defineMessage('Name', pkix)]),
      defineMessage('net', [], [defineMessage('IP', [['IP', 1, Kind.BYTES]])]),
      defineMessage('url', [], [defineMessage('URL', address)]),
      defineMessage('ObjectIdentifier', [['arc', 1, Kind.UINT32, 'list']]),
      defineMessage('CertTemplate', template),
      defineMessage('ValidationOutput', output),
    ],
    enumType: [
      {
        name: 'KeyUsage',
        value: [
          { name: 'KeyUsageUnspecified', number: 0 },
          ...keyUsagesByBit.map((name, bit) => ({ name: `KeyUsage${name}`, number: 2 ** bit })),
        ],
      },
      {
        name: 'ExtKeyUsage',
        value: extKeyUsagesByNumber.map((name, number) => ({ name: `ExtKeyUsage${name}`, number })),
      },
    ],
  };
}
