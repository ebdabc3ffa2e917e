import type { Reply } from '@lockstep/contract/engine';
import type { WholeReply } from '../../request/door.ts';
import { authShape, wrapShape } from '../../request/reply-shape.ts';
import type { Message } from './grpc-request.ts';

type Answer = Exclude<WholeReply, { kind: 'error' }>;

/**
 * Returns a function that maps a reply to a typed RPC's response by field name. Fields that the message lacks are
 * dropped on encoding.
 */
export function typedResponse(
  dataField: string | undefined,
  jsonFields: readonly string[],
): (answer: Answer) => Message {
  return (answer) => {
    if (answer.kind === 'flat') return answer.body;
    const { data, auth, warnings, raw, lease } = answer.reply;
    const members: { [field: string]: unknown } = dataField === undefined ? { ...data } : { [dataField]: data };
    for (const field of jsonFields) {
      const value = members[field];
      delete members[field];
      if (value !== undefined && value !== null) members[`${field}_json`] = json(value);
    }
    if (auth !== undefined) members['auth'] = authShape(auth);
    if (warnings !== undefined) members['warnings'] = warnings;
    if (lease !== undefined) Object.assign(members, leaseShape(lease));
    if (raw !== undefined) {
      members['raw'] = raw.body;
      members['content_type'] = raw.contentType;
    }
    return members;
  };
}

/** Builds the response message of the generic `SysService.Call`. */
export function callResponse(answer: Answer, requestId: string): Message {
  if (answer.kind === 'flat') return { request_id: requestId, status: answer.status, data_json: json(answer.body) };
  const { data, auth, warnings, raw, lease, wrapped, refreshSeconds = 0 } = answer.reply;
  return {
    request_id: answer.requestId,
    ...(data === undefined ? {} : { data_json: json(data) }),
    ...(auth === undefined ? {} : { auth_json: json(authShape(auth)) }),
    ...(warnings === undefined ? {} : { warnings }),
    ...(raw === undefined ? {} : { raw: raw.body, content_type: raw.contentType }),
    ...(wrapped === undefined ? {} : { wrap_info_json: json(wrapShape(wrapped)) }),
    ...(lease === undefined ? { lease_duration: refreshSeconds } : leaseShape(lease)),
  };
}

function leaseShape({ id, isRenewable, ttlSeconds }: NonNullable<Reply['lease']>): Message {
  return { lease_id: id, renewable: isRenewable, lease_duration: ttlSeconds };
}

function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value));
}
