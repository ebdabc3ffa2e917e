import type { JSX } from 'preact';
import { TextField } from './forms.tsx';

export function NewPasswordFields({ autoFocus = false }: { readonly autoFocus?: boolean }): JSX.Element {
  return (
    <>
      <TextField
        name="new"
        label="New password"
        type="password"
        autocomplete="new-password"
        hint="At least 8 characters"
        autoFocus={autoFocus}
        required
      />
      <TextField name="repeated" label="Repeat the password" type="password" autocomplete="new-password" required />
    </>
  );
}

/** Returns the password in {@link NewPasswordFields}. Throws if the two entries differ. */
export function readNewPassword(field: (name: string) => string): string {
  if (field('new') !== field('repeated')) throw new Error('The two passwords differ.');
  return field('new');
}
