/** The option of an AWS or plugin mount with which an operator states that its credentials lead to no login. */
export const temporaryAccessOption = 'allow_temporary_access';
