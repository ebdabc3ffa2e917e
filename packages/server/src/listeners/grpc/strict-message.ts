import { LockstepError } from '@lockstep/contract/errors';
import { message } from '@lockstep/contract/wire';
import { createBatchTooLargeError } from '../batch.ts';
import { batchBytesMax } from '../limits.ts';
import type { GrpcMessage } from './grpc-request.ts';
import type { ServiceDefinition } from './protos.ts';

/** A message without known fields. Decoding skips every field, which verifies that none is truncated. */
const anyMessage = message({});

/**
 * Placeholder for a message that failed to decode. It carries the decoding error to the handler, so that the error is
 * audited and returned like any other.
 */
export class UndecodableMessage {
  readonly error: LockstepError;

  constructor(error: LockstepError) {
    this.error = error;
  }
}

/** Returns a copy of the service that decodes requests strictly. */
export function withStrictDecoding(service: ServiceDefinition): ServiceDefinition {
  return Object.fromEntries(
    Object.entries(service).map(([name, method]) => [
      name,
      { ...method, requestDeserialize: createStrictDecoder(method.requestDeserialize, name === 'Batch') },
    ]),
  );
}

/**
 * Wraps a decoder to reject invalid UTF-8 and unsafe integers. protobufjs would substitute U+FFFD, making distinct
 * names collide, and would round the integers.
 */
function createStrictDecoder(
  decode: (bytes: Buffer) => object,
  isBatch: boolean,
): (bytes: Buffer) => GrpcMessage | UndecodableMessage {
  return (bytes) => {
    try {
      if (isBatch && bytes.length > batchBytesMax) throw createBatchTooLargeError();
      // Check for truncation first, because protobufjs accepts a string that is shorter than its declared length.
      anyMessage.decode(bytes);
      const decoded: GrpcMessage = { ...decode(bytes) };
      for (const [field, value] of Object.entries(decoded)) validateField(field, value);
      return decoded;
    } catch (cause) {
      if (cause instanceof LockstepError) return new UndecodableMessage(cause);
      return new UndecodableMessage(new LockstepError('invalid-input', 'the message can not be decoded', { cause }));
    }
  };
}

function validateField(field: string, value: unknown): void {
  if (typeof value === 'string') {
    if (value.includes('\ufffd')) throwInvalidField(field, 'must be UTF-8, without the replacement character U+FFFD');
  } else if (typeof value === 'number') {
    if (!Number.isSafeInteger(value)) throwInvalidField(field, 'must be an integer below 2^53');
  } else if (Array.isArray(value)) for (const element of value) validateField(field, element);
  else if (typeof value === 'object' && value !== null && !Buffer.isBuffer(value))
    for (const [inner, member] of Object.entries(value)) validateField(`${field}.${inner}`, member);
}

function throwInvalidField(field: string, rule: string): never {
  throw new LockstepError('invalid-input', `${field} ${rule}`, { field });
}
