import { CliError } from '../../program/failure.ts';
import type { DeclaredResource } from './declared-resource.ts';
import { findKeyPlace } from './services/declared-service.ts';

/** Runs `work` and prefixes any failure with the resource's file, line and path. */
export async function withSourceLocation<T>(declared: DeclaredResource, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const { kind, namespace = '', path } = declared;
    const place = kind === 'service' ? findKeyPlace(declared, error.field) : declared.place;
    throw new CliError(error.exitCode, `${place}: ${namespace}${path}: ${error.message}`, error.hint);
  }
}
