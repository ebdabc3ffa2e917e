import { LockstepError } from '@lockstep/contract/errors';
import type { ServiceCheckStep } from '@lockstep/reports/service-reports';

/** The result of a step. */
export type Finding = Omit<ServiceCheckStep, 'kind' | 'subject'>;

export const pass = (message: string): Finding => ({ result: 'ok', message, next_step: '' });

export const warn = (message: string, nextStep: string): Finding => ({
  result: 'warning',
  message,
  next_step: nextStep,
});

export const fail = (message: string, nextStep: string): Finding => ({
  result: 'failed',
  message,
  next_step: nextStep,
});

/** Runs a test that throws the error which the service's own request would get, and turns that error into a failure. */
export async function failOnError(nextStep: string, test: () => Finding | Promise<Finding>): Promise<Finding> {
  try {
    return await test();
  } catch (error) {
    if (!(error instanceof LockstepError) || error.code === 'internal') throw error;
    return fail(error.message, nextStep);
  }
}

/** Returns the next step that restores a service's derived objects. */
export const restoreDerived = 'apply the definition again with lockstep apply, which restores its derived objects';
