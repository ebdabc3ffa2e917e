import type { EventService, TypedMethods } from './api.generated.ts';
import type { CallOptions, Outcome } from './client.ts';
import { rpcSchemas } from './schema.generated.ts';
import type { RpcSchema } from './schema.ts';

export type UnaryMethod = (request?: object, options?: CallOptions) => Promise<Outcome<object>>;

/**
 * Builds the client's methods, such as `client.kv.get`, from the given implementations of unary RPCs and event
 * subscriptions.
 */
export function buildTypedMethods(
  createMethod: (rpc: RpcSchema) => UnaryMethod,
  subscribe: EventService['subscribe'],
): TypedMethods {
  const services: { [service: string]: { [method: string]: unknown } } = {};
  for (const rpc of rpcSchemas)
    (services[rpc.service] ??= {})[rpc.method] = rpc.kind === 'stream' ? subscribe : createMethod(rpc);
  // The cast is safe, because `rpcSchemas` and `TypedMethods` are generated from the same RPCs.
  return services as object as TypedMethods;
}

/** Returns the typed method of a unary RPC. */
export function getUnaryMethod(methods: TypedMethods, { service, method }: RpcSchema): UnaryMethod {
  return Reflect.get(Reflect.get(methods, service), method);
}
