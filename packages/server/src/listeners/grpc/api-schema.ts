// The types of the tables in api-schema.generated.ts.

export interface RpcSchema {
  /** The service's full name, such as `lockstep.kv.v1.KvService`. */
  readonly service: string;
  readonly name: string;
  readonly input: MessageSchema;
  readonly output: MessageSchema;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

export interface MessageSchema {
  readonly fields: readonly FieldSchema[];
}

export interface EnumSchema {
  readonly values: { readonly [name: string]: number };
}

export interface FieldSchema {
  readonly name: string;
  readonly id: number;
  /** A string names a scalar type. For a map, this is the type of the values, and the keys are strings. */
  readonly type: string | MessageSchema | EnumSchema;
  readonly label?: 'optional' | 'repeated' | 'map';
  /** Whether the field's comment in the .proto file starts with "Required.". */
  readonly isRequired?: boolean;
}
