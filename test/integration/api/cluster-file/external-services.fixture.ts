// What a node must reach before it accepts a plugin, a static role or an audit device. All of it is on loopback.
import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { writeScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { onTestFinished } from 'vitest';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { getExternalSystemPlugin } from '../leases/interrupted/external-system.fixture.ts';
import { PluginDirectory } from '../plugins/scripted-mounts.fixture.ts';

export interface ExternalServices {
  /** The node settings that allow the plugins and the audit device. */
  readonly settings: JsonFields;
  /** The catalog entries of a secret plugin and a database plugin. */
  readonly plugin: JsonFields;
  readonly databasePlugin: JsonFields;
  readonly auditAddress: string;
  readonly iamUrl: string;
}

/** Starts the services, until the test ends. */
export async function startExternalServices(): Promise<ExternalServices> {
  const directory = new PluginDirectory();
  onTestFinished(() => directory[Symbol.dispose]());
  const { file } = writeScriptedPlugin(join(directory.path, 'scripted'), join(directory.path, '../state'));
  const script = readFileSync(getExternalSystemPlugin().path);
  writeFileSync(join(directory.path, 'ledger.ts'), script, { mode: 0o644 });
  const auditAddress = await listen(createServer((socket) => socket.resume()));
  const iam = createHttpServer((request, response) => {
    void text(request).then((body) => response.end(answerIam(new URLSearchParams(body))));
  });
  return {
    settings: { ...directory.settings, audit_by_api: { addresses: [auditAddress], allow_prefix: true } },
    plugin: { command: file.name, sha256: file.sha256 },
    databasePlugin: { command: 'ledger.ts', sha256: hash('sha256', script) },
    auditAddress,
    iamUrl: `http://${await listen(iam)}`,
  };
}

/** Answers the IAM actions with which a static role is created. Every user exists, and has no keys. */
function answerIam(query: URLSearchParams): string {
  const action = query.get('Action') ?? '';
  const keyId = `AKIA${randomBytes(8).toString('hex').toUpperCase()}`;
  const results: { readonly [action: string]: string } = {
    GetUser: '<User><UserId>AIDAMADEUP</UserId><UserName>app</UserName></User>',
    ListAccessKeys: '<AccessKeyMetadata/><IsTruncated>false</IsTruncated>',
    CreateAccessKey: `<AccessKey><AccessKeyId>${keyId}</AccessKeyId><SecretAccessKey>a</SecretAccessKey></AccessKey>`,
  };
  return `<${action}Response><${action}Result>${results[action] ?? ''}</${action}Result></${action}Response>`;
}

/** Returns the server's `host:port`. */
async function listen(server: Server): Promise<string> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => undefined)));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${Object(server.address()).port}`;
}
