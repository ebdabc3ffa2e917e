import type { TypedMethods } from './api.generated.ts';
import type { Client } from './client.ts';
import { buildTypedMethods, getUnaryMethod } from './typed-methods.ts';

type Requester = Pick<Client, 'request'> & Partial<Pick<Client, 'issueCertificate'>>;

/**
 * Returns a client that sends its requests to another namespace. It shares the connections of `client`, so closing
 * either closes both. If `client` is authenticated, both use one token, and logins stay in the original namespace.
 *
 * @param namespace - The full path, such as `shop/staging`, or the empty string for the root namespace.
 * @example
 * const outcome = await withNamespace(client, 'shop').kv.get({ path: 'stripe' });
 */
export function withNamespace<C extends Requester>(client: C, namespace: string): C {
  const { request, issueCertificate } = client;
  const overrides: Requester = {
    request: (operation, path, data, options) => request(operation, path, data, { namespace, ...options }),
    ...(issueCertificate && {
      issueCertificate: (fields, options) => issueCertificate(fields, { namespace, ...options }),
    }),
  };
  return { ...client, ...(hasTypedMethods(client) && bindTypedMethods(client, namespace)), ...overrides };
}

function hasTypedMethods(client: object): client is TypedMethods {
  return 'event' in client;
}

function bindTypedMethods(methods: TypedMethods, namespace: string): TypedMethods {
  return buildTypedMethods(
    (rpc) => (request, options) => getUnaryMethod(methods, rpc)(request, { namespace, ...options }),
    (request, options) => methods.event.subscribe(request, { namespace, ...options }),
  );
}
