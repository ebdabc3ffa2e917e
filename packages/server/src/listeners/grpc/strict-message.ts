import type { ServiceDefinition } from '@grpc/proto-loader';
import { LockstepError } from '@lockstep/contract/errors';
import { message } from '@lockstep/contract/wire';
import type { Message } from './grpc-request.ts';

/** Skips every field, and so sees that each is whole. */
const anyMessage = message({});

/** Stands where a call's message should be, so that its refusal goes the way of all others. */
export class Undecodable {
  readonly refusal: LockstepError;

  constructor(refusal: LockstepError) {
    this.refusal = refusal;
  }
}

/** A service whose requests are decoded strictly. */
export function strictService(service: ServiceDefinition): ServiceDefinition {
  return Object.fromEntries(
    Object.entries(service).map(([name, method]) => [
      name,
      { ...method, requestDeserialize: strictly(method.requestDeserialize) },
    ]),
  );
}

/**
 * Decodes a message, or says why not. protobufjs puts the replacement character for what is no UTF-8, so that two names become one,
 * and rounds integers that a double can't hold: both are refused.
 */
function strictly(decode: (bytes: Buffer) => object): (bytes: Buffer) => Message | Undecodable {
  return (bytes) => {
    try {
      // protobufjs takes text that ends before its length says.
      anyMessage.decode(bytes);
      const decoded: Message = { ...decode(bytes) };
      for (const [field, value] of Object.entries(decoded)) check(field, value);
      return decoded;
    } catch (cause) {
      if (cause instanceof LockstepError) return new Undecodable(cause);
      return new Undecodable(new LockstepError('invalid-input', 'the message can not be decoded', { cause }));
    }
  };
}

function check(field: string, value: unknown): void {
  if (typeof value === 'string') {
    if (value.includes('\ufffd')) refuse(field, 'must be UTF-8, without the replacement character U+FFFD');
  } else if (typeof value === 'number') {
    if (!Number.isSafeInteger(value)) refuse(field, 'must be an integer below 2^53');
  } else if (Array.isArray(value)) for (const element of value) check(field, element);
  else if (typeof value === 'object' && value !== null && !Buffer.isBuffer(value))
    for (const [inner, member] of Object.entries(value)) check(`${field}.${inner}`, member);
}

function refuse(field: string, rule: string): never {
  throw new LockstepError('invalid-input', `${field} ${rule}`, { field });
}
