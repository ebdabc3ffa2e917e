// The types of the tables in schema.generated.ts.

export interface RpcSchema {
  /** Service and method names in the client's API, such as `kv` and `get` in `client.kv.get`. */
  readonly service: string;
  readonly method: string;
  /** A `read` has no side effects, so it is retried without an idempotency key. */
  readonly kind: 'read' | 'write' | 'stream';
  /** gRPC path, such as `/lockstep.kv.v1.KvService/Get`. */
  readonly path: string;
  /** Names of the messages in `messageSchemas`. */
  readonly request: string;
  readonly response: string;
}

/** A protobuf message's fields by name. */
export interface MessageSchema {
  readonly [field: string]: FieldSchema;
}

/** `type` is a protobuf scalar type or the name of a message. The keys of a map are strings. */
export type FieldSchema = readonly [id: number, type: string, label?: 'optional' | 'repeated' | 'map'];
