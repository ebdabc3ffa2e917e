import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { createFileRegistry, type DescMethod, type FileRegistry, fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { type AnyDefinition, loadSync, type PackageDefinition, type ServiceDefinition } from '@grpc/proto-loader';
import { computeOnce } from './compute-once.ts';

const protosFolder = dirname(createRequire(import.meta.url).resolve('@lockstep/protos/package.json'));

/** Reads the API's encoded FileDescriptorSet, which `npm run generate -- protos` compiles with buf. */
export function readDescriptorSet(): Buffer {
  return readFileSync(join(protosFolder, 'api.binpb'));
}

/**
 * Loads the API's protobuf descriptors. The descriptors that proto-loader generates are not used, because they omit
 * whether a field is `optional`, and other protobuf implementations reject them.
 */
export const loadDescriptors: () => FileRegistry = computeOnce(() =>
  createFileRegistry(fromBinary(FileDescriptorSetSchema, readDescriptorSet())),
);

/**
 * Loads the codecs of the API. Field names keep their case, and unset fields stay absent so that the route's defaults
 * apply.
 */
export const loadProtos: () => PackageDefinition = computeOnce(() => {
  const files = [...loadDescriptors().files].filter((file) => file.services.length > 0).map((file) => file.proto.name);
  return loadSync(files, { includeDirs: [protosFolder], keepCase: true, longs: Number, enums: String });
});

export function getServiceDefinition(protos: PackageDefinition, name: string): ServiceDefinition {
  const found = protos[name];
  if (found === undefined || !isService(found)) throw new Error(`protos have no service ${name}`);
  return found;
}

function isService(definition: AnyDefinition): definition is ServiceDefinition {
  return !('format' in definition);
}

export function listMethods(descriptors: FileRegistry, service: string): readonly DescMethod[] {
  const found = descriptors.getService(service);
  if (found === undefined) throw new Error(`protos have no service ${service}`);
  return found.methods;
}
