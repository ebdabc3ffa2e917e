// test/kubelet and test/integration/workloads/agent/pod-volume.external.test.ts have the tests that need mounts
// or a kubelet.
import { inspect } from 'node:util';
import { UnsecuredJWT } from 'jose';
import { describe, expect, it } from 'vitest';
import type { PublishRequest } from './messages.ts';
import { parseVolumeAttributes } from './volume-attributes.ts';
import { type DriverSettings, parseVolumeRequest } from './volume-request.ts';

const settings: DriverSettings = {
  name: 'csi.lockstep',
  kubeletDirectory: '/var/lib/kubelet',
  authPath: 'kubernetes',
  audience: 'lockstep',
  spiffe: 'spiffe/role/pods',
};
const targetPath = '/var/lib/kubelet/pods/uid-1/volumes/kubernetes.io~csi/secrets/mount';
const createToken = (uid: string): string =>
  new UnsecuredJWT({ 'kubernetes.io': { namespace: 'shop', pod: { name: 'orders', uid } } }).encode();
const token = createToken('uid-1');
const toEntry = (value: string) => ({ key: 'csi.storage.k8s.io/serviceAccount.tokens', value });
const tokens = (jwt: string, audience = 'lockstep') => toEntry(JSON.stringify({ [audience]: { token: jwt } }));
const parse = (request: Partial<PublishRequest>) =>
  parseVolumeRequest(
    { targetPath, capability: undefined, isReadOnly: true, secrets: [], context: [tokens(token)], ...request },
    settings,
  );

describe("the kubelet's request", () => {
  it.each(['context', 'secrets'])('may have the token in %s, and does not print it', (field) => {
    const request = parse({ context: [], [field]: [tokens(token)] });
    expect(request).toMatchObject({ name: 'shop/orders/secrets', attributes: {} });
    expect(request.token.revealText()).toBe(token);
    expect(inspect(request, { depth: 9 }) + JSON.stringify(request)).not.toContain(token);
  });

  it("takes the pod's name from its token, not from attributes", () => {
    const context = [
      tokens(token),
      { key: 'csi.storage.k8s.io/pod.name', value: 'admin' },
      { key: 'role', value: 'a' },
    ];
    const { name, attributes } = parse({ context });
    expect([name, attributes]).toEqual(['shop/orders/secrets', { role: 'a' }]);
  });

  it.each<[string, Partial<PublishRequest>, string]>([
    ['a writable volume', { isReadOnly: false }, 'readOnly'],
    ['a group that is a name', { capability: { mount: { group: 'root' } } }, 'fsGroup'],
    ['a group that chown ignores', { capability: { mount: { group: '4294967295' } } }, 'fsGroup'],
    ['no token', { context: [] }, 'no token'],
    ['a token for another audience', { context: [tokens(token, 'other')] }, 'no token'],
    ['malformed tokens', { context: [toEntry(`${token}"}}`)] }, 'no token'],
    ['a token that is bound to no pod', { context: [tokens(new UnsecuredJWT({}).encode())] }, 'no token'],
    ["another pod's token", { context: [tokens(createToken('uid-2'))] }, 'not issued for this pod'],
    ["another pod's token in a Secret", { secrets: [tokens(createToken('uid-2'))] }, 'not issued for this pod'],
    ['other secrets', { secrets: [{ key: 'token', value: token }] }, 'nodePublishSecretRef'],
    ['a target elsewhere', { targetPath: '/etc' }, "not a pod's volume"],
    [
      'a target that leaves the directory',
      { targetPath: targetPath.replace('/pods', '/../pods') },
      "not a pod's volume",
    ],
    ['a volume named ..', { targetPath: targetPath.replace('secrets', '..') }, "not a pod's volume"],
  ])('is refused with %s, without quoting a token', (_, request, reason) => {
    expect(() => parse(request)).toThrow(reason);
    expect(() => parse(request)).not.toThrow('eyJ');
  });
});

describe('volume attributes', () => {
  const parseAttributes = (attributes: { readonly [name: string]: string }) =>
    parseVolumeAttributes({ role: 'orders', ...attributes }, settings);

  it("need only a role, and default to the driver's SPIFFE role", () => {
    const spiffe = { mount: 'spiffe', role: 'pods', workload: {}, isFederated: false };
    expect(parseAttributes({})).toEqual({ role: 'orders', spiffe, files: [], hasTokenFile: true });
    expect(parseAttributes({ spiffe: '' })).toEqual({ role: 'orders', files: [], hasTokenFile: true });
    expect(parseAttributes({ spiffe: 'a/b/role/c', federation: 'true', token: 'false' })).toMatchObject({
      spiffe: { mount: 'a/b', role: 'c', isFederated: true },
      hasTokenFile: false,
    });
  });

  it('can name a service instead, which selects the role', () => {
    const attributes = { service: 'orders', token: 'false' };
    expect(parseVolumeAttributes(attributes, settings)).toEqual({
      service: 'orders',
      role: 'service-orders',
      hasTokenFile: false,
    });
    expect(() => parseVolumeAttributes({ service: '../mounts' }, settings)).toThrow('service must be a name');
    for (const name of ['role', 'files', 'spiffe', 'federation'])
      expect(() => parseVolumeAttributes({ ...attributes, [name]: '' }, settings)).toThrow(
        `${name} cannot be combined with service`,
      );
  });

  it("can say where a service's volume is mounted", () => {
    const parse = (path: string) => parseVolumeAttributes({ service: 'orders', mount_path: path }, settings);
    expect(parse('/run/lockstep')).toMatchObject({ mountPath: '/run/lockstep' });
    for (const path of ['run', '/run/', '/{{ a }}']) expect(() => parse(path)).toThrow('mount_path must be');
    expect(() => parseAttributes({ mount_path: '/run' })).toThrow('mount_path needs service');
  });

  it('cannot have a relay without a service', () => {
    const files = 'a: { relay: database/creds/a, port: 5433, field: password }';
    expect(() => parseAttributes({ files })).toThrow('relay is available only to a service');
  });

  it.each([
    'address',
    'ca_cert',
    'namespace',
    'authPath',
    'audience',
    'login',
    'workload',
    'reload',
    'directory',
    'user',
    'Role',
    '__proto__',
    '',
  ])('cannot include "%s"', (name) => {
    expect(() => parseAttributes({ [name]: 'a' })).toThrow(`unknown attribute "${name}"`);
  });

  it.each([
    '../a',
    '/etc/passwd',
    'a/b',
    'a/../../b',
    '..',
    '.',
    '..data',
    '',
    'a\0',
    'a\n',
    'socket',
    'svid.key',
    'token',
  ])('cannot name a file %j', (name) => {
    const files = (key: string): string => JSON.stringify({ [key]: { from: 'apps/a', format: 'json' } });
    expect(parseAttributes({ files: files('a') })).toMatchObject({ files: [{ name: 'a' }] });
    expect(() => parseAttributes({ files: files(name) })).toThrow('volumeAttributes: files:1:');
  });

  const repeatName = (count: number): string =>
    `a: { from: pki/issue/a, format: pem, alt_names: [&a ${'a'.repeat(6_000)}${',*a'.repeat(count)}] }`;
  const certificates = Array.from(
    { length: 17 },
    (_, at) => `${at}: { from: a/issue/a, common_name: ${at}, format: pem }`,
  );
  const merges = Array.from({ length: 40 }, (_, at) => `a${at + 1}: &a${at + 1} { <<: [*a${at}, *a${at}] }`);
  it.each([
    [{ role: '' }, 'role is required'],
    [{ spiffe: '{ role: spiffe/role/hosts, workload: { name: admin } }' }, "spiffe must be a role's path"],
    [{ spiffe: '../auth/role/a' }, "spiffe must be a role's path"],
    [{ spiffe: '', federation: 'true' }, 'federation needs spiffe'],
    [{ spiffe: '', token: 'false' }, 'would be empty'],
    [{ api_proxy: '{ port: 8100 }' }, 'api_proxy must be'],
    [{ token: '' }, 'token must be'],
    [{ files: 'a: { from: apps/a, format: json }\nb: { from: apps/a, address: b }' }, 'files:2: b.address is unknown'],
    [{ files: 'a: { from: apps/a, template_file: /etc/passwd }' }, 'a.template_file is not available to a pod'],
    [{ files: `a: { from: apps/a, template: "{% include '/etc/passwd' %}" }` }, 'the tag "include" is unknown'],
    [{ files: 'null' }, 'must be a mapping'],
    [{ files: '#'.repeat(20_000) }, 'at most'],
    [{ files: repeatName(3_000) }, 'expand too far'],
    [{ files: `a: &a []\nb: &b [${'*a,'.repeat(200)}]\nc: [${'*b,'.repeat(200)}]` }, 'files:3: invalid YAML'],
    [{ files: certificates.join('\n') }, 'at most 16 different certificates'],
    [{ role: 'a'.repeat(2_000) }, 'role must have at most'],
    [{ files: repeatName(90) }, 'expand too far'],
    [{ files: '['.repeat(16_000) }, 'invalid YAML'],
    [{ files: ['a0: &a0 { from: a }', ...merges].join('\n') }, 'invalid YAML'],
  ])('are refused: %#', (attributes, reason) => {
    expect(() => parseAttributes(attributes)).toThrow(reason);
  });
});
