// OpenSSL generates these chains, and `openssl verify` confirms each expected result.
import { execFileSync, spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomBytes, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tryEngine } from '@lockstep/contract/try-engine';
import { afterAll, expect, it } from 'vitest';
import { captureError } from '../roles/capture-error.fixture.ts';
import { cert } from './engine.ts';

const cwd = mkdtempSync(join(tmpdir(), 'lockstep-chains-'));
afterAll(() => rmSync(cwd, { recursive: true }));
const hasOpenssl = spawnSync('openssl', ['version']).status === 0;

const ca = (...extensions: readonly string[]): string =>
  ['basicConstraints=critical,CA:true', ...extensions].join('\n');
const permit = (name: string): string => ca(`nameConstraints=critical,permitted;${name}`);
const exclude = (name: string): string => ca(`nameConstraints=critical,excluded;${name}`);
const san = (names: string): string => `subjectAltName=${names}`;
const web = san('DNS:web.shop.test');
const unknown = '1.2.3.4=critical,ASN1:NULL';
const explicitPolicy = ca('policyConstraints=critical,requireExplicitPolicy:0', 'certificatePolicies=1.2.3');

/** A path validation test case. `chain` lists each certificate's extensions, from the trust anchor to the leaf. */
type Case = readonly [name: string, isValid: boolean, chain: readonly string[], leafOptions?: string];

const cases: readonly Case[] = [
  ['a leaf without extensions', true, [ca(), '']],
  ['an intermediate without extensions', false, [ca(), '', web]],
  ['an anchor that is not a CA', false, ['basicConstraints=CA:false', web]],
  ['an anchor without keyCertSign', false, [ca('keyUsage=cRLSign'), web]],
  [
    "a name outside the anchor's constraints",
    false,
    [permit('DNS:shop.test'), san('DNS:web.shop.test,DNS:pay.bank.test')],
  ],
  ["a name within an intermediate's constraints", true, [ca(), permit('DNS:SHOP.test'), web]],
  ['an intermediate that widens constraints', false, [permit('DNS:bank.test'), permit('DNS:shop.test'), web]],
  ['a suffix that is not a subdomain', false, [permit('DNS:hop.test'), web]],
  ['an excluded name in upper case', false, [exclude('DNS:.shop.test'), san('DNS:WEB.SHOP.TEST')]],
  ['a host name only in the common name', false, [permit('DNS:shop.test'), ''], '-subj /CN=pay.bank.test'],
  ['a permitted address', true, [permit('IP:127.0.0.0/255.255.255.0'), san('IP:127.0.0.9')]],
  ['an address in another network', false, [permit('IP:127.0.0.0/255.255.255.0'), san('IP:127.0.1.9')]],
  ['an address of another family', false, [permit('IP:0.0.0.0/0.0.0.0'), san('IP:::1')]],
  ['a permitted URI', true, [permit('URI:shop.test'), san('URI:spiffe://shop.test/web')]],
  ['a URI with the host as its user', false, [permit('URI:shop.test'), san('URI:spiffe://shop.test@bank.test/')]],
  ['a URI without a host', false, [exclude('URI:shop.test'), san('URI:urn:web')]],
  ['another mailbox', false, [permit('email:ann@shop.test'), san('email:bob@shop.test')]],
  ['a constrained name of an unsupported form', false, [exclude('RID:1.2.3'), san('RID:1.2.4')]],
  ["a path at the anchor's length limit", true, [`${ca()},pathlen:1`, ca(), web]],
  ["a path past the anchor's length limit", false, [`${ca()},pathlen:0`, ca(), web]],
  ['an unknown critical extension in the leaf', false, [ca(), unknown]],
  ['an unknown critical extension in an intermediate', false, [ca(), ca(unknown), web]],
  ['an unknown critical extension in the anchor', false, [ca(unknown), web]],
  ['an unknown critical extension in a pinned leaf', false, [unknown]],
  ['a pinned leaf', true, [web]],
  ['an intermediate for clients', true, [ca(), ca('extendedKeyUsage=critical,clientAuth'), web]],
  ['an intermediate for servers', false, [ca(), ca('extendedKeyUsage=serverAuth'), 'extendedKeyUsage=clientAuth']],
  ['an anchor for servers', false, [ca('extendedKeyUsage=serverAuth'), web]],
  ['a leaf for servers', false, [ca(), 'extendedKeyUsage=serverAuth']],
  ['a required policy', true, [ca(), explicitPolicy, 'certificatePolicies=1.2.3']],
  ['a policy other than the required one', false, [ca(), explicitPolicy, 'certificatePolicies=1.2.4']],
  ['a SHA-512 signature', true, [ca(), web], '-sha512'],
  ['a SHA-1 signature', false, [ca(), web], '-sha1'],
];

it.for(cases)('agrees with OpenSSL on %s', async ([, isValid, extensions, leafOptions], context) => {
  if (!hasOpenssl) context.skip('openssl is not installed');
  const chain = generateChain(extensions, leafOptions);
  writeFileSync(join(cwd, 'all.pem'), chain.join(''));
  const options = '-purpose sslclient -auth_level 2 -policy 2.5.29.32.0 -trusted 0.pem -untrusted all.pem';
  const { status } = spawnSync('openssl', `verify ${options} ${chain.length - 1}.pem`.split(' '), { cwd });
  expect(status === 0, 'openssl verify').toBe(isValid);
  expect(await logIn(chain)).toContain(isValid ? 'no refusal: undefined' : 'invalid-input: invalid certificate');
});

const buildNameList = (prefix: string): string =>
  Array.from({ length: 600 }, (_, index) => `${prefix}${index}.test`).join();

it.for<readonly [string, readonly string[], string]>([
  [
    'a wildcard that covers an excluded name',
    [exclude('DNS:pay.shop.test'), san('DNS:*.shop.test')],
    'invalid certificate',
  ],
  [
    'an excluded name with a trailing dot',
    [exclude('DNS:shop.test'), san('DNS:web.shop.test.')],
    'invalid certificate',
  ],
  [
    'a mailbox below an excluded host',
    [exclude('email:shop.test'), san('email:ann@pay.shop.test')],
    'invalid certificate',
  ],
  [
    'a URI below an excluded host',
    [exclude('URI:shop.test'), san('URI:spiffe://pay.shop.test/web')],
    'invalid certificate',
  ],
  ['a leaf without the policy that the anchor requires', [explicitPolicy, web], 'invalid certificate'],
  [
    'too many name comparisons',
    [ca(`nameConstraints=${buildNameList('excluded;DNS:a')}`), san(buildNameList('DNS:b'))],
    'too complex',
  ],
])('rejects %s', async ([, extensions, message], context) => {
  if (!hasOpenssl) context.skip('openssl is not installed');
  expect(await logIn(generateChain(extensions))).toContain(message);
});

it.for([
  [8, 'no refusal'],
  [9, 'invalid certificate'],
] as const)('a chain with %i intermediates results in: %s', async ([length, message], context) => {
  if (!hasOpenssl) context.skip('openssl is not installed');
  expect(await logIn(generateChain([ca(), ...Array.from({ length }, () => ca()), web]))).toContain(message);
});

it.for(['0x800', '0x4'])('matches a BMPString or T61String subject (mask %s) against a role', async (mask, context) => {
  if (!hasOpenssl) context.skip('openssl is not installed');
  const [anchor] = generateChain([ca()]);
  writeFileSync(join(cwd, 'config'), `[req]\ndistinguished_name=dn\nstring_mask=MASK:${mask}\n[dn]`);
  const command =
    'req -config config -utf8 -subj /OU=Kjøp/CN=Jørn -newkey ed25519 -nodes -keyout leaf.key -CA 0.pem -CAkey 0.key';
  const leaf = new X509Certificate(execFileSync('openssl', command.split(' '), { cwd, stdio: 'pipe' }));
  const from = { address: '127.0.0.1', certificate: leaf.raw, authorities: [] };
  const mount = tryEngine(cert, { random: randomBytes, startMs: Date.now(), from });
  await mount.request('write', 'certs/web', {
    certificate: `text\n${anchor}text`.replaceAll('\n', ' \r\n'),
    allowed_common_names: 'Jørn',
    allowed_organizational_units: 'Kjøp',
  });
  expect(await captureError(mount.logIn('login', {}))).toContain('no refusal');
  await mount.request('write', 'certs/web', { allowed_common_names: 'Jorn' });
  expect(await captureError(mount.logIn('login', {}))).not.toContain('no refusal');
});

function generateChain(chain: readonly string[], leafOptions?: string): readonly string[] {
  return chain.map((extensions, index) => {
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    writeFileSync(join(cwd, `${index}.key`), privateKey.export({ type: 'pkcs8', format: 'pem' }));
    writeFileSync(join(cwd, 'public.pem'), publicKey.export({ type: 'spki', format: 'pem' }));
    writeFileSync(join(cwd, 'extensions'), extensions);
    const command = [
      `x509 -new -subj /CN=level${index} -set_serial ${index + 1} -out ${index}.pem`,
      index === 0 ? '-key 0.key' : `-force_pubkey public.pem -CA ${index - 1}.pem -CAkey ${index - 1}.key`,
      ...(extensions === '' ? [] : ['-extfile extensions']),
      ...(leafOptions !== undefined && index === chain.length - 1 ? [leafOptions] : []),
    ];
    execFileSync('openssl', command.join(' ').split(' '), { cwd, stdio: 'pipe' });
    return readFileSync(join(cwd, `${index}.pem`), 'utf8');
  });
}

async function logIn(chain: readonly string[]): Promise<string> {
  const [certificate, ...authorities] = chain.map((text) => new X509Certificate(text).raw).reverse();
  const from = { address: '127.0.0.1', certificate, authorities };
  const mount = tryEngine(cert, { random: randomBytes, startMs: Date.now(), from });
  await mount.request('write', 'certs/web', { certificate: chain[0] });
  return await captureError(mount.logIn('login', {}));
}
