/** `default_version` of images/server/pgraft/pgraft.control, which a test keeps equal. A change reruns the hook Join. */
export const extensionVersion = '1.1';
