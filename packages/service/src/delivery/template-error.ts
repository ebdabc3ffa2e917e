import { LiquidError } from 'liquidjs';

/** A template is invalid, or cannot be rendered. The message quotes neither a value nor the text around a tag. */
export class TemplateError extends Error {}

/**
 * Converts an error of the engine to one whose message starts with `line N of the template`.
 * The engine's own messages and stacks are dropped, because they can quote a secret.
 *
 * @param fallback - The problem, unless a `TemplateError` has caused `error`.
 */
export function locateError(error: unknown, fallback: string): TemplateError {
  const cause = error instanceof LiquidError ? error.originalError : error;
  const [line = 1] = error instanceof LiquidError ? error.token.getPosition() : [];
  return new TemplateError(
    `line ${line} of the template: ${cause instanceof TemplateError ? cause.message : fallback}`,
  );
}
