// Generates the files that derive from the protos of the gRPC API: the descriptor set, the service config, the
// server's tables, and the client's types and schema.
import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import { generateApiSchema } from './generate-api-schema.ts';
import { generateClientModules } from './generate-client.ts';
import { listProtoFiles, loadProtos } from './proto-lock.ts';
import { repositoryRoot } from './source-tree.ts';

const descriptorSetPath = 'protos/api.binpb';

/** Lists the .proto files that the gRPC listener serves, relative to `protos/`. */
export function listApiFiles(): readonly string[] {
  return listProtoFiles().filter((file) => !/^lockstep\/(facts|log|peer)\//.test(file));
}

/** Writes the generated files. Throws if the protos break clients of the committed descriptor set. */
export function writeApiFiles(): void {
  if (existsSync(join(repositoryRoot, descriptorSetPath))) checkProtoBackwardCompatibility();
  for (const [path, content] of generateApiFiles()) writeFileSync(join(repositoryRoot, path), content);
}

/** Runs `buf breaking` against the committed descriptor set, and throws its report. */
export function checkProtoBackwardCompatibility(folder: string = join(repositoryRoot, 'protos')): void {
  runBuf(['breaking', '--against', join(repositoryRoot, descriptorSetPath)], folder);
}

/** Returns the content of each generated file, by path from the repository root. */
export function generateApiFiles(): ReadonlyMap<string, string | Buffer> {
  const served = listServices(loadProtos(listApiFiles()));
  const services = served.filter(({ fullName }) => fullName.startsWith('.lockstep.'));
  const paths = listApiFiles().flatMap((file) => ['--path', file]);
  return new Map<string, string | Buffer>([
    [descriptorSetPath, runBuf(['build', '--as-file-descriptor-set', '--output', '-', ...paths])],
    ['protos/service-config.json', `${JSON.stringify(buildServiceConfig(services), undefined, 2)}\n`],
    ['packages/server/src/listeners/grpc/api-schema.generated.ts', generateApiSchema(served)],
    ...generateClientModules(services),
  ]);
}

/** Runs buf in a folder of protos and returns its output. Throws its report if it fails. */
export function runBuf(args: readonly string[], folder: string = join(repositoryRoot, 'protos')): Buffer {
  const { status, stdout, stderr, error } = spawnSync(join(repositoryRoot, 'node_modules/.bin/buf'), args, {
    cwd: folder,
  });
  if (status !== 0) throw new Error(`buf ${args[0]} failed:\n${String(stdout)}${String(stderr)}`, { cause: error });
  return stdout;
}

function listServices(node: protobuf.ReflectionObject): readonly protobuf.Service[] {
  if (node instanceof protobuf.Service) return [node];
  return node instanceof protobuf.Namespace ? node.nestedArray.flatMap(listServices) : [];
}

/**
 * Builds a gRPC service config with deadlines and retry policies (gRFCs A2, A6 and A17). UNAVAILABLE is retried only
 * for RPCs that are safe to repeat, because gRPC libraries also report it if the connection breaks after the request
 * was sent. ABORTED is always safe to retry, because nodes return it only if nothing changed.
 */
function buildServiceConfig(services: readonly protobuf.Service[]): object {
  const retryPolicy = (retryableStatusCodes: readonly string[]): object => ({
    maxAttempts: 5,
    initialBackoff: '0.2s',
    maxBackoff: '2s',
    backoffMultiplier: 2,
    retryableStatusCodes,
  });
  const listMethods = (isIncluded: (method: protobuf.Method) => boolean): readonly object[] =>
    services.flatMap(({ fullName, methodsArray }) =>
      methodsArray.filter(isIncluded).map((method) => ({ service: fullName.slice(1), method: method.name })),
    );
  const isStream = (method: protobuf.Method): boolean =>
    method.requestStream === true || method.responseStream === true;
  const repeatable = listMethods((method) => method.options?.['idempotency_level'] !== undefined && !isStream(method));
  // A caller cannot extend this timeout, so it is as long as the server's default.
  const timeout = '30s';
  return {
    loadBalancingConfig: [{ round_robin: {} }],
    healthCheckConfig: { serviceName: '' },
    methodConfig: [
      {
        name: services.map(({ fullName }) => ({ service: fullName.slice(1) })),
        timeout,
        retryPolicy: retryPolicy(['ABORTED']),
      },
      { name: repeatable, timeout, retryPolicy: retryPolicy(['ABORTED', 'UNAVAILABLE']) },
      { name: listMethods(isStream), retryPolicy: retryPolicy(['ABORTED']) },
    ],
  };
}
