# Generates html_page_css.h, so that the status page carries its style sheet and needs no other file.
set(style ${CMAKE_CURRENT_LIST_DIR}/html_page.css)
file(READ ${style} hex HEX)
string(REGEX REPLACE "(..)" "\\\\x\\1" escaped ${hex})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${style})
file(CONFIGURE OUTPUT html_page_css.h CONTENT "#define HTML_PAGE_CSS \"@escaped@\"\n" @ONLY)
