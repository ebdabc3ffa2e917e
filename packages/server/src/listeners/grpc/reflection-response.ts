import { status } from '@grpc/grpc-js';
import {
  embed,
  type MessageCodec,
  message,
  optionalBytes,
  optionalText,
  repeatedBytes,
  repeatedEmbed,
  text,
  uint,
} from '@lockstep/contract/wire';
import { computeOnce } from './compute-once.ts';
import { indexDescriptorSet, readDescriptorSet } from './descriptor-set.ts';
import { loadProtos } from './protos.ts';

/** ServerReflectionRequest of grpc/reflection/v1/reflection.proto. Version v1alpha has the same messages. */
export interface ReflectionRequest {
  readonly host: string;
  readonly fileByFilename: string | undefined;
  readonly fileContainingSymbol: string | undefined;
  readonly fileContainingExtension: Uint8Array | undefined;
  readonly allExtensionNumbersOfType: string | undefined;
  readonly listServices: string | undefined;
}

export const reflectionRequest: MessageCodec<ReflectionRequest> = message({
  host: text(1),
  fileByFilename: optionalText(3),
  fileContainingSymbol: optionalText(4),
  fileContainingExtension: optionalBytes(5),
  allExtensionNumbersOfType: optionalText(6),
  listServices: optionalText(7),
});

const reflectionResponse = message({
  validHost: text(1),
  originalRequest: embed(2, reflectionRequest),
  descriptors: embed(4, message({ files: repeatedBytes(1) })),
  list: embed(6, message({ services: repeatedEmbed(1, message({ name: text(1) })) })),
  error: embed(7, message({ code: uint(1), message: text(2) })),
});

type Result = Partial<ReturnType<typeof reflectionResponse.decode>>;

/** Returns the encoded ServerReflectionResponse to a request. */
export type ReflectionResponder = (request: ReflectionRequest) => Uint8Array;

export function createReflectionResponder(): ReflectionResponder {
  // Read the file now, so that no request can fail on it.
  const descriptorSet = readDescriptorSet();
  const loadIndex = computeOnce(() => indexDescriptorSet(descriptorSet));
  return (request) => {
    const { descriptors, list, error } = findResult(request, loadIndex);
    return reflectionResponse.encode({ validHost: request.host, originalRequest: request, descriptors, list, error });
  };
}

function findResult(request: ReflectionRequest, loadIndex: () => ReturnType<typeof indexDescriptorSet>): Result {
  const { fileByFilename: file, fileContainingSymbol: symbol } = request;
  if (request.listServices !== undefined)
    return { list: { services: [...loadProtos().keys()].map((name) => ({ name })) } };
  if (file !== undefined) return toResult(loadIndex().byFileName.get(file), `file ${file}`);
  if (symbol !== undefined) return toResult(loadIndex().bySymbol.get(symbol), `symbol ${symbol}`);
  if ((request.fileContainingExtension ?? request.allExtensionNumbersOfType) !== undefined)
    return toResult(undefined, 'extensions');
  return { error: { code: status.UNIMPLEMENTED, message: 'the reflection request is of an unknown kind' } };
}

function toResult(files: readonly Uint8Array[] | undefined, subject: string): Result {
  if (files === undefined) return { error: { code: status.NOT_FOUND, message: `the API has no ${subject}` } };
  return { descriptors: { files } };
}
