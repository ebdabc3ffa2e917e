import type { Reply } from '@lockstep/contract/engine';
import type { UnaryResponse } from '../../request/api-request.ts';
import { formatAuth, formatWrapInfo } from '../../request/response-format.ts';
import type { MessageSchema } from './api-schema.ts';
import { type GrpcMessage, jsonSuffix } from './grpc-request.ts';

type SuccessResponse = Exclude<UnaryResponse, { kind: 'error' }>;

/**
 * Returns a function that maps a reply to a typed RPC's response by field name. Fields that the message lacks are
 * dropped on encoding, and base64 strings in bytes fields are decoded.
 */
export function createTypedResponseMapper(
  dataField: string | undefined,
  output: MessageSchema,
): (response: SuccessResponse) => GrpcMessage {
  const jsonFields = output.fields
    .filter(({ name }) => name.endsWith(jsonSuffix))
    .map(({ name }) => name.slice(0, -jsonSuffix.length));
  const maps = new Set(output.fields.flatMap(({ name, label }) => (label === 'map' ? name : [])));
  return (response) => {
    if (response.kind === 'flat') return response.body;
    const { data, auth, warnings, raw, lease, wrapped } = response.reply;
    const fields: { [field: string]: unknown } = dataField === undefined ? { ...data } : { [dataField]: data };
    for (const field of jsonFields) {
      const value = fields[field];
      delete fields[field];
      // A map of strings that preceded the JSON field keeps the entries that it can hold.
      if (maps.has(field))
        fields[field] = Object.fromEntries(Object.entries(value ?? {}).filter(([, one]) => typeof one === 'string'));
      if (value !== undefined && value !== null) fields[field + jsonSuffix] = encodeJson(value);
    }
    if (auth !== undefined) fields['auth'] = formatAuth(auth);
    if (wrapped !== undefined) fields['wrap_info'] = formatWrapInfo(wrapped);
    if (warnings !== undefined) fields['warnings'] = warnings;
    if (lease !== undefined) Object.assign(fields, formatLease(lease));
    if (raw !== undefined) {
      fields['raw'] = raw.body;
      fields['content_type'] = raw.contentType;
    }
    return fields;
  };
}

/** Builds the response message of the generic `SysService.Call`. */
export function toGenericCallResponse(response: SuccessResponse, requestId: string): GrpcMessage {
  if (response.kind === 'flat')
    return { request_id: requestId, status: response.status, data_json: encodeJson(response.body) };
  const { data, auth, warnings, raw, lease, wrapped, refreshSeconds = 0 } = response.reply;
  return {
    request_id: response.requestId,
    ...(data === undefined ? {} : { data_json: encodeJson(data) }),
    ...(auth === undefined ? {} : { auth_json: encodeJson(formatAuth(auth)) }),
    ...(warnings === undefined ? {} : { warnings }),
    ...(raw === undefined ? {} : { raw: raw.body, content_type: raw.contentType }),
    ...(wrapped === undefined ? {} : { wrap_info_json: encodeJson(formatWrapInfo(wrapped)) }),
    ...(lease === undefined ? { lease_duration: refreshSeconds } : formatLease(lease)),
  };
}

function formatLease({ id, isRenewable, ttlSeconds }: NonNullable<Reply['lease']>): GrpcMessage {
  return { lease_id: id, renewable: isRenewable, lease_duration: ttlSeconds };
}

function encodeJson(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value));
}
