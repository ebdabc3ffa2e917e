import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readNodeConfigFromClusterFile } from './node-from-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-node-from-file-'));
afterAll(() => rmSync(folder, { recursive: true }));

function loadNode(text: string, nodeName: string | undefined, hostname = 'node-2.example.com'): unknown {
  const file = join(folder, 'cluster.yaml');
  writeFileSync(file, text);
  return readNodeConfigFromClusterFile(file, nodeName, hostname);
}

const three = `
cluster:
  secret_file: secret
  seal: { type: awskms }
  nodes:
    node-1: node-1.example.com
    node-2: node-2.example.com
    node-3: { http: { address: '10.0.0.3:443' }, data_dir: /data }
`;

test.each([
  ['its full hostname', 'node-2.example.com'],
  ['its short hostname', 'node-2'],
])('selects the node by %s', (_, hostname) => {
  expect(loadNode(three, undefined, hostname)).toEqual({
    node: { name: 'node-2' },
    data_dir: '/var/lib/lockstep',
    audit: [{ type: 'file', path: '/var/log/lockstep/audit.log' }],
    seal: { type: 'awskms' },
    http: { address: '0.0.0.0:8200', advertise: 'node-2.example.com:8200' },
    peer: { address: '0.0.0.0:8201', advertise: 'node-2.example.com:8201' },
    grpc: { address: '0.0.0.0:8202', advertise: 'node-2.example.com:8202' },
    auto_join: {
      nodes: ['https://node-1.example.com:8200', 'https://node-2.example.com:8200', 'https://10.0.0.3:443'],
      secret_file: 'secret',
    },
  });
});

test('node settings override shared settings', () => {
  expect(loadNode(three, 'node-3')).toMatchObject({ data_dir: '/data', http: { address: '10.0.0.3:443' } });
});

test.each([
  ['{ type: syslog }', [{ type: 'syslog' }, { type: 'file', path: '/var/log/lockstep/audit.log' }]],
  ['{ type: file, path: /dev/stdout }', [{ type: 'file', path: '/dev/stdout' }]],
  ['{ type: file, path: stdout }', [{ type: 'file', path: 'stdout' }]],
  ['', []],
])('keeps the default audit file unless the list has a file device or is empty: [%s]', (devices, audit) => {
  expect(loadNode(`${three}  audit: [${devices}]`, 'node-1')).toMatchObject({ audit });
  expect(loadNode(three.replace('data_dir: /data', `audit: [${devices}]`), 'node-3')).toMatchObject({ audit });
});

const regions = `
cluster:
  secret_file: secret
  initial_primary_region: east
  seal: { type: shamir }
  regions:
    west:
      seal: { type: awskms, region: us-west-2 }
      http: { tls_cert_file: west.pem }
      nodes: { west-1: w1 }
    east:
      seal: { type: awskms, name: east-b }
      nodes: { east-1: e1, east-2: e2 }
`;

test("gives a node its region's settings and every region's seal, and lets the primary region bootstrap", () => {
  expect(loadNode(regions, undefined, 'w1')).toMatchObject({
    region: 'west',
    initial_primary_region: 'east',
    http: { advertise: 'w1:8200', tls_cert_file: 'west.pem' },
    seal: [{ type: 'shamir' }, { name: 'west', region: 'us-west-2' }, { name: 'east-b' }],
    auto_join: { nodes: ['https://e1:8200', 'https://e2:8200', 'https://w1:8200'] },
  });
  expect(loadNode(regions, 'east-2')).not.toHaveProperty('http.tls_cert_file');
});

test('a node that is given by its host listens on the shared addresses, and advertises their ports', () => {
  const shared = "  http: { address: '[::]:443' }\n  grpc: { address: '127.0.0.1:8202' }";
  expect(loadNode(three + shared, 'node-2')).toMatchObject({
    http: { address: '[::]:443', advertise: 'node-2.example.com:443' },
    grpc: { address: '127.0.0.1:8202' },
  });
  const regional = regions.replace('{ west-1: w1 }', "{ west-1: w1 }\n      grpc: { address: '[::]:9202' }");
  expect(loadNode(regional + shared, 'west-1')).toMatchObject({
    grpc: { address: '[::]:9202', advertise: 'w1:9202' },
    auto_join: { nodes: ['https://e1:443', 'https://e2:443', 'https://w1:443'] },
  });
});

test.each<readonly [string, string, string | undefined, RegExp]>([
  ['nodes beside regions', `${regions}  nodes: { a: b }`, 'a', /cluster must have either nodes or regions/],
  ['regions without a value', 'cluster: { regions: null }', 'a', /cluster\.regions must map names/],
  ['an empty region', regions.replace('west-1: w1', ''), 'east-1', /west\.nodes must list at least one/],
  [
    'an unknown primary',
    regions.replace(': east\n', ': north\n'),
    'east-1',
    /initial_primary_region must be one of west, east/,
  ],
  [
    'two regions and no primary',
    regions.replace('initial_primary_region: east', ''),
    'east-1',
    /initial_primary_region must name/,
  ],
  ['a name in two regions', regions.replace('east-2', 'west-1'), 'east-1', /east\.nodes\.west-1 has the name of/],
  ['no cluster section', 'mounts: {}', undefined, /cluster must list the nodes/],
  ['invalid YAML', ': : :\n\t- {', undefined, /cluster\.yaml/],
  ['no nodes', 'cluster: { secret_file: secret }', undefined, /cluster\.nodes must map names to hosts/],
  ['a node that is a number', 'cluster: { nodes: { a: 5 } }', 'a', /cluster\.nodes\.a must be a host, or/],
  ['no node for this hostname', three.replaceAll('node-2', 'other'), undefined, /select a node with --node/],
  ['no node of the requested name', three, 'node-9', /has no node-9; choose from node-1, node-2, node-3/],
  ['no secret', three.replace('secret_file: secret', ''), 'node-1', /cluster\.secret_file must name a file/],
])('rejects a file with %s', (_, text, nodeName, reason) => {
  expect(() => loadNode(text, nodeName)).toThrow(reason);
});

test('shared listener options apply to a node that is given only by its host', () => {
  expect(loadNode(`${three}  http: { disable_unauthed_generate_root_endpoints: false }`, 'node-1')).toMatchObject({
    http: { address: '0.0.0.0:8200', disable_unauthed_generate_root_endpoints: false },
  });
});
