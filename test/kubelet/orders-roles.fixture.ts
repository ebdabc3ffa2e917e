import type { TestNode } from '../support/cluster/test-node.ts';

/** Creates the login role `orders` for the service account `shop/orders`, its secret, and the SPIFFE role `pods`. */
export async function createOrdersRoles(node: TestNode): Promise<void> {
  const { accessor } = await node.data('GET', 'sys/auth/kubernetes');
  const account = `identity.entity.aliases.${String(accessor)}.metadata.service_account`;
  const objects = {
    'sys/mounts/spiffe': { type: 'spiffe' },
    'spiffe/config': { trust_domain: 'example.org' },
    'spiffe/role/pods': { template: `/ns/{{${account}_namespace}}/sa/{{${account}_name}}` },
    'apps/data/orders': { data: { api_key: 'example-key' } },
    'sys/policies/acl/svid': {
      policy: `path "spiffe/role/pods/mint*" { capabilities = ["update"] }
        path "spiffe/trust_bundle/report" { capabilities = ["update", "delete"] }`,
    },
    'sys/policies/acl/orders': {
      policy: `path "apps/data/orders" { capabilities = ["read"] }
        path "database/creds/orders" { capabilities = ["read"] }`,
    },
    'auth/kubernetes/role/orders': {
      audience: 'lockstep',
      token_policies: 'orders,svid',
      token_ttl: '1h',
      bound_service_account_namespaces: 'shop',
      bound_service_account_names: 'orders',
    },
  };
  for (const [path, body] of Object.entries(objects)) await node.data('POST', path, body);
}
