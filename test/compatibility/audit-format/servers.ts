import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { startProvider } from '@lockstep/auth/jwt/provider.fixture';
import { startLdapServer } from '@lockstep/auth/ldap/slapd.fixture';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { createDevCa } from '@lockstep/dev-cluster/node-certificates';
import { startReferenceServer } from '../../support/reference-server.ts';
import { startFakeJwtIssuer } from '../differential/issuer.ts';
import type { AuditedServerOptions } from './audited-server.ts';
import { awsUserArn, type IdentityProviders } from './requests.ts';

export async function startLockstep(cleanup: AsyncDisposableStack): Promise<AuditedServerOptions> {
  const cluster = cleanup.use(await TestCluster.start({ hasTls: true, hasKv: true }));
  const { http: address, auditFile } = await cluster.waitForLeader();
  const ca = readFileSync(cluster.caFile, 'utf8');
  return { name: 'Lockstep', address, ca, rootToken: cluster.rootToken, auditFile };
}

/** Starts a reference with a file audit device, and a TLS listener for certificate logins. */
export async function startReference(
  cleanup: AsyncDisposableStack,
  name: 'Vault' | 'OpenBao',
): Promise<AuditedServerOptions> {
  const program = name === 'Vault' ? 'vault' : 'bao';
  const { address, ca, rootToken, auditFile, close } = await startReferenceServer({ program, tls: true, audit: true });
  cleanup.defer(close);
  return { name, address, ca, rootToken, auditFile };
}

export async function startIdentityProviders(cleanup: AsyncDisposableStack): Promise<IdentityProviders> {
  const ldap = await startLdapServer();
  if (ldap === undefined) throw new Error('`slapd` is not installed; see .ci/install-tools');
  cleanup.defer(ldap.stop);
  const ca = await createDevCa({ nowMs: Date.now() });
  return {
    ldap,
    ca,
    client: await ca.issue({ name: 'web.example', host: '127.0.0.1' }),
    issuer: cleanup.adopt(await startFakeJwtIssuer(Date.now()), ({ close }) => close()),
    oidc: cleanup.adopt(await startProvider(), ({ close }) => close()),
    stsUrl: await startFakeSts(cleanup),
  };
}

/** Starts an STS that takes every request for the same user. The `aws-login` test covers the signatures. */
async function startFakeSts(cleanup: AsyncDisposableStack): Promise<string> {
  const result = `<Arn>${awsUserArn}</Arn><UserId>AIDAANN</UserId><Account>123456789012</Account>`;
  const body = `<GetCallerIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><GetCallerIdentityResult>${result}</GetCallerIdentityResult></GetCallerIdentityResponse>`;
  const server = createServer((request, response) => {
    request.resume().on('end', () => response.writeHead(200, { 'Content-Type': 'text/xml' }).end(body));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanup.defer(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
