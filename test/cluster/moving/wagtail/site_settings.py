import dj_database_url

SECRET_KEY = "tests"
USE_TZ = True
STATIC_URL = "/static/"
ROOT_URLCONF = "wagtail.urls"
WAGTAILADMIN_BASE_URL = "http://localhost"
DATABASES = {"default": dj_database_url.config()}
WAGTAILSEARCH_BACKENDS = {"default": {"BACKEND": "wagtail.search.backends.database"}}
INSTALLED_APPS = [
    *(f"wagtail.{name}" for name in ["contrib.forms", "contrib.redirects", "embeds", "users", "documents", "images", "search", "admin"]),
    "wagtail",
    "taggit",
    *(f"django.contrib.{name}" for name in ["auth", "contenttypes", "sessions", "postgres"]),
]
